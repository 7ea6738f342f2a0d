#include "client/dispatch.hpp"

#include <stdexcept>
#include <utility>

#include <fmt/format.h>

#include "client/dispatch/invocation.hpp"
#include "client/input/typed_text.hpp"

namespace ql3 {

namespace {

// Trimming would change the identity of stored dispatches, and run them again.
void warn_of_invisible_edge(const Tell& listener, std::string_view name, std::string_view id) {
  const std::string edge = input::describe_invisible_edge(id);
  if (edge.empty()) return;
  tell(listener, Level::warning,
       fmt::format("{} {}, so it differs from the same id without that character", name, edge));
}

}  // namespace

Dispatcher::Dispatcher(DispatchStore& store, DispatchStore& extending, DispatchOptions options,
                       Tell listener, Clock& clock)
    : store_(store),
      extending_(extending),
      options_(options),
      listener_(std::move(listener)),
      clock_(clock) {}

DispatchReport Dispatcher::dispatch(const DispatchRequest& request, const DispatchCall& call,
                                    const DispatchStop& stop) {
  if (std::string fault = request_fault(request); !fault.empty()) {
    throw std::invalid_argument(fault);
  }
  warn_of_invisible_edge(listener_, "the request uid", request.request_uid);
  warn_of_invisible_edge(listener_, "the item", request.item);
  Invocation invocation(store_, extending_, *extending_mutex_, options_, listener_, clock_, request,
                        stop);
  return invocation.run(call);
}

}  // namespace ql3
