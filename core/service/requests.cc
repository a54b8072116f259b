#include "core/service/requests.h"

namespace vesper::service {

VESPER_DEFINE_LARGE_VARIANT(Request);

}  // namespace vesper::service
