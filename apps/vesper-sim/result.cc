#include "apps/vesper-sim/result.h"

#include <fmt/format.h>
#include <rapidjson/error/en.h>

#include <charconv>

namespace vesper::app {

// --- Members ---

JsonMembers::JsonMembers(std::string_view line) {
  json_.Parse<rapidjson::kParseIterativeFlag>(line.data(), line.size());
  if (json_.HasParseError()) {
    error_ = fmt::format("column {}: {}", json_.GetErrorOffset() + 1,
                         rapidjson::GetParseError_En(json_.GetParseError()));
  } else if (!json_.IsObject()) {
    error_ = "a JSON object is expected";
  }
}

double JsonMembers::seconds(const char* name) {
  const auto* value = find(name);
  if (value != nullptr && value->IsNumber() && value->GetDouble() >= 0) return value->GetDouble();
  fail(name, "a number of seconds");
  return 0;
}

bool JsonMembers::truth(const char* name) {
  const auto* value = find(name);
  if (value != nullptr && value->IsBool()) return value->GetBool();
  fail(name, "true or false");
  return false;
}

rapidjson::Value::ConstArray JsonMembers::list(const char* name, const char* what,
                                               std::size_t length) {
  static const rapidjson::Value kNothing(rapidjson::kArrayType);
  const auto* value = find(name);
  if (value != nullptr && value->IsArray() && (length == 0 || value->Size() == length)) {
    return value->GetArray();
  }
  fail(name, what);
  return kNothing.GetArray();
}

std::uint64_t JsonMembers::number_of(const rapidjson::Value* value, const char* name) {
  if (value != nullptr && value->IsUint64()) return value->GetUint64();
  fail(name, "a whole number that is not negative");
  return 0;
}

std::string JsonMembers::text_of(const rapidjson::Value* value, const char* name) {
  if (value != nullptr && value->IsString()) return {value->GetString(), value->GetStringLength()};
  fail(name, "a string");
  return {};
}

std::uint64_t JsonMembers::hash_of(const rapidjson::Value* value, const char* name) {
  const std::string text = text_of(value, name);
  std::uint64_t hash = 0;
  const auto end = std::from_chars(text.data(), text.data() + text.size(), hash, 16);
  if (text.size() != 16 || end.ptr != text.data() + text.size()) {
    fail(name, "16 hexadecimal digits");
  }
  return hash;
}

const rapidjson::Value* JsonMembers::find_in(const rapidjson::Value& object, const char* name) {
  if (!object.IsObject()) return nullptr;
  const auto member = object.FindMember(name);
  return member == object.MemberEnd() ? nullptr : &member->value;
}

void JsonMembers::fail(const char* name, std::string_view what) {
  if (error_.empty()) error_ = fmt::format("\"{}\" must be {}", name, what);
}

// --- Results ---

void add_remark(const sim::Remark& remark, JsonObject& json) {
  json.add("kind", remark.kind).add("line", remark.line).add("text", remark.text);
}

void add_remarks(const sim::RunResult& result, JsonObject& json) {
  json.array("remarks");
  for (const sim::Remark& remark : result.remarks) {
    add_remark(remark, json.object());
    json.end();
  }
  json.end();
}

void add_result(const sim::RunResult& result, JsonObject& json) {
  const sim::WorldCounts& counts = result.counts;
  json.add("seed", result.seed).add("passed", result.passed).add("at", result.at.nanoseconds());
  json.add("event", result.event).add("events", counts.events).add("faults", counts.faults);
  json.add("operations", counts.operations).add("deliveries", counts.deliveries);
  json.add("hash", hash_digits(result.hash));
  json.add("marks", result.marks.times()).add("recovery", result.recovery.after);
  if (!result.stuck.empty()) json.add("stuck", result.stuck);
  if (!result.remarks.empty()) add_remarks(result, json);
  if (result.passed) return;
  if (result.line != 0) json.add("line", result.line);
  if (!result.witnesses.empty()) json.add("witnesses", result.witnesses);
  json.add("violation", result.violation).add("detail", result.detail).add("found", result.found);
}

sim::RunResult read_result(JsonMembers& in) {
  sim::RunResult result;
  result.seed = in.number("seed");
  result.passed = in.truth("passed");
  result.at = Instant::from_nanoseconds(static_cast<std::int64_t>(in.number("at")));
  result.event = in.number("event");
  result.counts.events = in.number("events");
  result.counts.faults = in.number("faults");
  result.counts.operations = in.number("operations");
  result.counts.deliveries = in.number("deliveries");
  result.hash = in.hash("hash");
  std::size_t mark = 0;
  for (const auto& times : in.list("marks", "a number for each mark", sim::kCounts)) {
    result.marks.times()[mark++] = in.number_of(&times, "marks");
  }
  std::size_t step = 0;
  for (const auto& after :
       in.list("recovery", "a number or null for each step", sim::Recovery::kSteps)) {
    if (!after.IsNull()) result.recovery.after[step] = in.number_of(&after, "recovery");
    ++step;
  }
  if (in.has("stuck")) result.stuck = in.text("stuck");
  if (in.has("remarks")) {
    for (const auto& each : in.list("remarks", "a list of remarks")) {
      const std::uint64_t line = in.number_of(JsonMembers::find_in(each, "line"), "line");
      result.remarks.push_back({.kind = in.text_of(JsonMembers::find_in(each, "kind"), "kind"),
                                .line = static_cast<std::uint32_t>(line),
                                .text = in.text_of(JsonMembers::find_in(each, "text"), "text")});
    }
  }
  if (!result.passed) {
    if (in.has("line")) result.line = static_cast<std::uint32_t>(in.number("line"));
    result.violation = in.text("violation");
    result.detail = in.text("detail");
    result.found = in.text("found");
    if (in.has("witnesses")) result.witnesses = in.text("witnesses");
  }
  return result;
}

}  // namespace vesper::app
