#include "cli/screens/web/action_report.hpp"

#include "cli/oncall/jobs.hpp"

namespace ql3::cli::web {

void ActionReport::add(Values item, const std::string& result, const std::string& rejection) {
  if (rejection.empty()) ++succeeded_;
  item.emplace("outcome",
               rejection.empty() ? "Done: " + result + "." : "Not changed: " + rejection + ".");
  items_.emplace_back(item);
}

void ActionReport::add_discarded(Values item) {
  ++discarded_;
  item.emplace("outcome", "Not requeued: " + oncall::rejection_text("discarded") + ".");
  items_.emplace_back(item);
}

void ActionReport::add_unconfirmed(Values item) {
  unconfirmed_ = true;
  item.insert_or_assign("summary", "It may still take effect. Check before you repeat it.");
  item.erase("state");
  item.emplace("outcome", "The queue's database has not confirmed this.");
  items_.emplace_back(item);
}

Page ActionReport::page() const {
  if (unconfirmed_) return {"results", "Not confirmed", {{"items", items_}}, 504};
  if (succeeded_ == items_.size()) return {"results", "Done", {{"items", items_}}};
  const char* const unchanged = discarded_ > 0 ? "Not requeued" : "Nothing was changed";
  return {"results", succeeded_ > 0 ? "Partly done" : unchanged, {{"items", items_}}, 409};
}

}  // namespace ql3::cli::web
