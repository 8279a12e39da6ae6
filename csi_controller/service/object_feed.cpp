#include "csi_controller/service/object_feed.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

namespace lvmd::controller {

using api::LogicalVolume;

namespace {

std::size_t& count_of(NodeUse& use, const ObjectSummary& object) {
  return object.snapshot ? use.snapshots : use.volumes;
}

}  // namespace

std::optional<ObjectOrDeleted> Subscription::next(Time until) {
  std::unique_lock lock{queue_->mutex};
  queue_->changed.wait_until(lock, until,
                             [this] { return queue_->is_stopped || !queue_->events.empty(); });
  if (queue_->is_stopped || queue_->events.empty()) return std::nullopt;
  ObjectOrDeleted event = std::move(queue_->events.front());
  queue_->events.pop_front();
  return event;
}

bool Subscription::is_stopped() const {
  const std::lock_guard lock{queue_->mutex};
  return queue_->is_stopped;
}

void ObjectFeed::put(const LogicalVolume& object) {
  const std::lock_guard lock{mutex_};
  if (const auto old = objects_.find(object.key.name); old != objects_.end()) remove(old);
  const Entry& entry = *objects_.insert({summarize(object), lists_}).first;
  by_handle_.emplace(entry.uid, &entry);
  if (!entry.foreign_handle.empty()) by_handle_.emplace(entry.foreign_handle, &entry);
  ++count_of(by_node_[entry.node], entry);
  ++count_of(total_, entry);
  if (subscribers_.contains(entry.name)) notify(entry.name, object);
}

ObjectFeed::Entries::iterator ObjectFeed::remove(Entries::iterator entry) {
  for (const std::string* const handle : {&entry->uid, &entry->foreign_handle}) {
    const auto [begin, end] = by_handle_.equal_range(*handle);
    const auto own =
        std::find_if(begin, end, [&](const auto& one) { return one.second == &*entry; });
    if (own != end) by_handle_.erase(own);
  }
  NodeUse& use = by_node_[entry->node];
  --count_of(use, *entry);
  --count_of(total_, *entry);
  if (use.volumes + use.snapshots == 0) by_node_.erase(entry->node);
  return objects_.erase(entry);
}

void ObjectFeed::erase(const std::string& name) {
  const std::lock_guard lock{mutex_};
  const auto entry = objects_.find(name);
  if (entry == objects_.end()) return;
  remove(entry);
  notify(name, std::nullopt);
}

void ObjectFeed::begin_list() {
  const std::lock_guard lock{mutex_};
  ++lists_;
}

void ObjectFeed::end_list() {
  const std::lock_guard lock{mutex_};
  for (auto entry = objects_.begin(); entry != objects_.end();) {
    if (entry->list == lists_) {
      ++entry;
      continue;
    }
    notify(entry->name, std::nullopt);
    entry = remove(entry);
  }
}

void ObjectFeed::stop() {
  const std::lock_guard lock{mutex_};
  is_stopped_ = true;
  for (const auto& [name, subscriber] : subscribers_)
    if (const auto queue = subscriber.lock()) {
      const std::lock_guard queue_lock{queue->mutex};
      queue->is_stopped = true;
      queue->changed.notify_all();
    }
}

std::optional<ObjectSummary> ObjectFeed::get(const std::string& name) const {
  const std::lock_guard lock{mutex_};
  const auto found = objects_.find(name);
  return found == objects_.end() ? std::nullopt : std::optional<ObjectSummary>{*found};
}

std::vector<const ObjectFeed::Entry*> ObjectFeed::holders(const std::string& handle) const {
  std::vector<const Entry*> found;
  const auto [begin, end] = by_handle_.equal_range(handle);
  for (auto one = begin; one != end; ++one) found.push_back(one->second);
  std::ranges::sort(found, {}, &Entry::name);
  return found;
}

std::vector<ObjectSummary> ObjectFeed::with_handle(const std::string& handle) const {
  const std::lock_guard lock{mutex_};
  std::vector<ObjectSummary> found;
  for (const Entry* const entry : holders(handle)) found.push_back(*entry);
  return found;
}

bool ObjectFeed::owns_handle(const Entry& entry) const {
  if (entry.foreign_handle.empty()) return entry.is_created;
  return !std::ranges::contains(holders(entry.foreign_handle), entry.foreign_handle, &Entry::uid);
}

std::vector<ObjectSummary> ObjectFeed::select(const Selection& selection, const std::string& after,
                                              std::size_t limit) const {
  const std::lock_guard lock{mutex_};
  std::vector<ObjectSummary> found;
  const auto add = [&](const Entry& entry) {
    if (found.size() < limit && selection.matches(entry) && owns_handle(entry))
      found.push_back(entry);
  };
  if (selection.handle.empty()) {
    for (auto entry = objects_.upper_bound(after); entry != objects_.end() && found.size() < limit;
         ++entry)
      add(*entry);
    return found;
  }
  for (const Entry* const entry : holders(selection.handle))
    if (entry->name > after && entry->handle() == selection.handle) add(*entry);
  return found;
}

void ObjectFeed::for_each(const std::function<void(const ObjectSummary&)>& visit) const {
  const std::lock_guard lock{mutex_};
  for (const Entry& entry : objects_) visit(entry);
}

NodeUse ObjectFeed::total() const {
  const std::lock_guard lock{mutex_};
  return total_;
}

std::map<std::string, NodeUse> ObjectFeed::nodes() const {
  const std::lock_guard lock{mutex_};
  return by_node_;
}

Subscription ObjectFeed::subscribe(const std::string& name) {
  auto queue = std::make_shared<Subscription::Queue>();
  const std::lock_guard lock{mutex_};
  queue->is_stopped = is_stopped_;
  std::erase_if(subscribers_, [](const auto& one) { return one.second.expired(); });
  subscribers_.emplace(name, queue);
  return Subscription{std::move(queue)};
}

void ObjectFeed::notify(const std::string& name, const ObjectOrDeleted& event) {
  const auto [begin, end] = subscribers_.equal_range(name);
  for (const auto& subscriber : std::ranges::subrange(begin, end) | std::views::values)
    if (const auto queue = subscriber.lock()) {
      const std::lock_guard lock{queue->mutex};
      queue->events.push_back(event);
      queue->changed.notify_all();
    }
}

}  // namespace lvmd::controller
