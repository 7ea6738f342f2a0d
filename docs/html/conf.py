"""`make html`: README, docs/ and the pages beside clients and examples as a static site, by Sphinx with MyST and the theme furo."""

import os
import re
import shutil

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../..")

project = "ql3"
html_title = "ql3"
extensions = ["myst_parser"]
root_doc = "README"
myst_heading_anchors = 4
html_theme = "furo"
html_static_path = ["."]
html_css_files = ["site.css"]
include_patterns = ["*.md", "docs/**.md", "clients/**.md", "examples/**.md", "queues/**.md", "src/**.md", "test/**.md"]
exclude_patterns = ["build", "**/node_modules"]
html_show_copyright = html_show_sourcelink = False
html_copy_source = False
# psql's own commands in blocks of SQL.
suppress_warnings = ["misc.highlighting_failure"]


def groups():
    """The menu: the rows of docs/README.md, whose bold ones are its groups."""
    found = []
    with open(f"{ROOT}/docs/README.md", encoding="utf-8") as outline:
        for row in outline:
            if name := re.match(r"\| \*\*(.+)\*\* \|", row):
                found.append((name[1], []))
            elif found:
                found[-1][1].extend(os.path.normpath(f"docs/{page}") for page in re.findall(r"\]\(([\w./-]+)\.md\)", row))
    return found


MENU = groups()
LISTED = {page for _, pages in MENU for page in pages}


def link(name):
    """Links that the site can't follow, to folders, are only words."""
    def replaced(found):
        target = os.path.join(ROOT, os.path.dirname(name), found[2])
        return f"`{found[1].strip('`')}`" if os.path.isdir(target) else found[0]
    return replaced


def prepare(app, name, source):
    """A fence's words are for the tests, but for the first."""
    text = re.sub(r"(?m)^( *```)signature$", r"\1none", source[0])
    text = re.sub(r"(?m)^( *```)(\w+) .*$", r"\1\2", text)
    text = re.sub(r"(?m)^( *```)sql$", r"\1postgresql", text)
    text = re.sub(r"\[([^]]*)\]\(([^)#:]+)\)", link(name), text)
    if name == root_doc:
        for group, pages in MENU:
            text += f"\n```{{toctree}}\n:hidden:\n:caption: {group}\n\n" + "".join(f"{page}\n" for page in pages) + "```\n"
    elif name not in LISTED:
        text = "---\norphan: true\n---\n" + text
    source[0] = text


def finish(app, error):
    """Debian's furo is dark for those only who press its button. Here it is for everybody who prefers that."""
    if error:
        return
    shutil.copy(f"{app.outdir}/{root_doc}.html", f"{app.outdir}/index.html")
    with open(f"{app.outdir}/_static/styles/furo.css", "r+", encoding="utf-8") as file:
        style = file.read()
        if "prefers-color-scheme" not in style:
            colours = re.search(r'body\[data-theme="dark"\] (\{[^}]*\})', style)[1]
            file.write(f'\n@media (prefers-color-scheme: dark) {{ body:not([data-theme="light"]) {colours} }}\n')


def setup(app):
    app.connect("source-read", prepare)
    app.connect("build-finished", finish)
