{"refresh", R"asset(
// What an element is, whatever it shows at the moment.
function identity(node) {
  if (node.nodeType !== Node.ELEMENT_NODE) return node.nodeName;
  return [node.nodeName, ...["class", "href", "name", "data-key"].map(name => node.getAttribute(name))].join(" ");
}

// Changes only what differs, so that the focus and the selected text stay where they are.
function update(shown, fresh) {
  if (shown.isEqualNode(fresh)) return;
  if (shown.nodeType !== Node.ELEMENT_NODE) {
    shown.nodeValue = fresh.nodeValue;
    return;
  }
  for (const name of shown.getAttributeNames()) if (!fresh.hasAttribute(name)) shown.removeAttribute(name);
  for (const {name, value} of fresh.attributes) if (shown.getAttribute(name) !== value) shown.setAttribute(name, value);

  // A node loses the focus when it is moved, so the others are added and removed around it.
  let next = shown.firstChild;
  for (const child of [...fresh.childNodes]) {
    const match = counterpart(child, next);
    if (!match) {
      shown.insertBefore(child, next);
      continue;
    }
    while (next !== match) next = removed(next);
    next = match.nextSibling;
    update(match, child);
  }
  while (next) next = removed(next);
}

// Text is matched only in place, because the white space between two elements is alike everywhere.
function counterpart(child, first) {
  const candidates = [];
  for (let node = first; node; node = child.nodeType === Node.ELEMENT_NODE ? node.nextSibling : null) candidates.push(node);
  const alike = candidates.filter(node => identity(node) === identity(child));
  const isTaken = node => {
    for (let later = child.nextSibling; later; later = later.nextSibling) if (later.isEqualNode(node)) return true;
    return false;
  };
  return alike.find(node => node.isEqualNode(child)) ?? alike.slice(0, 1).find(node => !isTaken(node));
}

function removed(node) {
  const next = node.nextSibling;
  node.remove();
  return next;
}

// The search box is left alone, because a text may be half typed.
async function refresh() {
  const response = await fetch(location.href, {signal: AbortSignal.timeout(60000)});
  const fresh = new DOMParser().parseFromString(await response.text(), "text/html");
  for (const part of ["main", "footer"]) update(document.querySelector(part), fresh.querySelector(part));
  document.title = fresh.title;
}

// After a failure, the browser's own error takes the place of the outdated page.
function schedule() {
  setTimeout(() => refresh().then(schedule, () => location.reload()), 5000);
}

schedule();
)asset"},
