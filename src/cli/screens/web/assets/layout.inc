{"layout", R"asset(<!doctype html>
<html lang="en">
<head>
  <meta charset="utf-8">
  <meta name="viewport" content="width=device-width, initial-scale=1">
  {{#refresh}}
  <script src="./refresh.js" defer></script>
  <noscript><meta http-equiv="refresh" content="5"></noscript>
  {{/refresh}}
  <title>{{page_title}} · {{#session}}{{database}} · {{/session}}ql3</title>
  <link rel="stylesheet" href="./style.css">
</head>
<body>
  <a class="skip" href="#main">Skip to content</a>
  <header>
    <nav aria-label="Main">
      <b class="brand">ql3</b>
      {{#session}}<b class="database" title="Database">{{database}}</b>{{/session}}
      <div class="screens">
        <a href="./" {{#on_overview}}aria-current="page"{{/on_overview}}>Overview</a>
        <a href="./jobs" {{#on_jobs}}aria-current="page"{{/on_jobs}}>Jobs</a>
        <a href="./workers" {{#on_workers}}aria-current="page"{{/on_workers}}>Workers</a>
        <a href="./dispatches" {{#on_dispatches}}aria-current="page"{{/on_dispatches}}>Dispatches</a>
      </div>
      <form action="./search" role="search">
        <input type="search" name="q" required maxlength="3800" accesskey="s" aria-label="Search"
               placeholder="Job IDs, request, item or attempt">
      </form>
    </nav>
    {{#read_only}}<p class="read-only"><b>Read-only</b>: {{.}}.</p>{{/read_only}}
  </header>
  <main id="main">
    {{#standby}}<p class="banner">This server is a standby. Its data may lag.</p>{{/standby}}
    {{>content}}
  </main>
  <footer>{{#session}}{{role}} on {{database}} · read at {{read_at}} UTC{{/session}}</footer>
</body>
</html>
)asset"},
