#include "core/service/replies.h"

namespace vesper::service {

VESPER_DEFINE_LARGE_VARIANT(ReplyBody);

}  // namespace vesper::service
