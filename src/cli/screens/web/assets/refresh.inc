{"refresh", R"asset(
// A reload would erase a search while it is typed, so this replaces all but the header.
async function refresh() {
  const response = await fetch(location.href, {signal: AbortSignal.timeout(60000)});
  const fresh = new DOMParser().parseFromString(await response.text(), "text/html");
  document.querySelector("main").replaceWith(fresh.querySelector("main"));
  document.querySelector("footer").replaceWith(fresh.querySelector("footer"));
  document.title = fresh.title;
}

// After a failure, the browser's own error takes the place of the outdated page.
function schedule() {
  setTimeout(() => refresh().then(schedule, () => location.reload()), 5000);
}

schedule();
)asset"},
