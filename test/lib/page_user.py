"""Uses ql3 web as a person does, over HTTP. test/t/operator/browser has the same methods for Chromium."""

import html
import re

from incident import Visitor


def text_of(page):
    return " ".join(html.unescape(re.sub(r"<[^>]*>", " ", page.partition("<main")[2].partition(">")[2])).split())


class PageUser:
    """Each step returns the text of the page that it leads to."""

    def __init__(self, link):
        self.visitor, self.page, self.status = Visitor(link), "", 0

    def show(self, response):
        self.status, self.page = response
        return text_of(self.page)

    def open(self, path):
        return self.show(self.visitor.send("GET", path))

    def send(self, path, form, **typed):
        fields = {}
        for name, value, rest in re.findall(r'<input type="(?:hidden|checkbox)" name="(\w+)" value="([^"]*)"([^>]*)', form):
            if name != "force" and ("aria-label" not in rest or "checked" in rest):
                fields.setdefault(name, []).append(html.unescape(value))
        return self.show(self.visitor.post(path, fields | typed))

    def press(self, label):
        [form] = [each for each in self.page.split("<form") if f">{label}…<" in each]
        return self.send("/confirm", form.partition("</form>")[0], action=re.search(f'value="(\\w+)">{label}…', form)[1])

    def submit(self, **typed):
        return self.send("/act", self.page.partition('action="./act"')[2], reason="a reason", **typed)

    def has_form(self):
        return 'action="./act"' in self.page

    def fates(self):
        return re.findall(r'class="fate" data-state="(\w+)"', self.page)

    def headline(self):
        """Its text, and whether it is green."""
        self.open("/?still=1")
        is_green, text = re.search(r'<h1 *(data-state="alive")?>([^<]*)<', self.page).groups()
        return html.unescape(text), bool(is_green)
