#include "core/node/api/requests.h"

namespace vesper::node {

VESPER_DEFINE_LARGE_VARIANT(Request);
VESPER_DEFINE_LARGE_VARIANT(Answer);

}  // namespace vesper::node
