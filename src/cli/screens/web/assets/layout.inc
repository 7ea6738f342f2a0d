{"layout", R"asset(<!doctype html>
<html lang="en">
<head>
  <meta charset="utf-8">
  <meta name="viewport" content="width=device-width, initial-scale=1">
  {{#refresh}}<meta http-equiv="refresh" content="5">{{/refresh}}
  <title>{{page_title}} · {{#session}}{{database}} · {{/session}}ql3</title>
  <link rel="stylesheet" href="./style.css">
</head>
<body>
  <a class="skip" href="#main">Skip to content</a>
  <header>
    <nav aria-label="Main">
      <b class="brand">ql3</b>
      {{#session}}<b class="database" title="Database">{{database}}</b>{{/session}}
      <a href="./" {{#on_overview}}aria-current="page"{{/on_overview}}>Overview</a>
      <a href="./jobs" {{#on_jobs}}aria-current="page"{{/on_jobs}}>Jobs</a>
      <a href="./workers" {{#on_workers}}aria-current="page"{{/on_workers}}>Workers</a>
      <form action="./search" role="search">
        <input type="search" name="q" required maxlength="255" accesskey="s" aria-label="Search"
               placeholder="Job id, request uid or attempt">
      </form>
    </nav>
  </header>
  <main id="main">
    {{#standby}}<p class="banner">This server is a standby. Its data may lag.</p>{{/standby}}
    {{>content}}
  </main>
  {{#session}}
  <footer>{{role}} on {{database}} · read at {{read_at}} UTC{{^can_act}} · read-only{{/can_act}}</footer>
  {{/session}}
</body>
</html>
)asset"},
