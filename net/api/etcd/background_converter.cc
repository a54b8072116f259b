#include "net/api/etcd/background_converter.h"

namespace vesper::net::etcd::database {

BackgroundConverter::BackgroundConverter(std::unique_ptr<Converter> converter,
                                         std::shared_ptr<ThreadPool> thread)
    : converter_(std::move(converter)), thread_(std::move(thread)) {
  begin_step({});
}

// The thread destroys the converter, because closing a large file takes long.
BackgroundConverter::~BackgroundConverter() {
  thread_->post([converter = std::move(converter_)]() mutable { converter.reset(); });
}

void BackgroundConverter::begin_step(ByteView blocks) {
  const auto output = std::make_shared<std::promise<Result<Converter::Output>>>();
  step_ = output->get_future();
  thread_->post([converter = converter_, output, copy = std::vector(blocks.begin(), blocks.end())] {
    output->set_value(converter->step(copy));
  });
}

Status BackgroundConverter::feed(ByteView blocks) {
  wanted_.reset();
  begin_step(blocks);
  return {};
}

Result<SharedBytes> BackgroundConverter::take() {
  if (step_.wait_for(std::chrono::seconds(0)) != std::future_status::ready) return SharedBytes();
  const Result<Converter::Output> output = step_.get();
  if (!output.ok()) return output.error();
  wanted_ = output.value().wanted;
  left_ = output.value().left;
  if (!wanted_ && left_ > 0) begin_step({});
  return output.value().bytes;
}

}  // namespace vesper::net::etcd::database
