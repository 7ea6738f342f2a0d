{"confirm", R"asset(
<h1>{{page_title}}?</h1>
<p class="consequence">{{consequence}}</p>
<div class="card">
  {{#items}}
  <div class="item">
    <a href="{{link}}">{{name}}</a>
    <p>
      {{#stale}}<b>Changed since it was shown; it will be skipped.</b>{{/stale}}
      {{#listed}}{{worker}}: {{reason}}{{/listed}}{{^listed}}{{summary}}{{/listed}}
    </p>
    {{#state}}<span class="badge" data-state="{{.}}">{{.}}</span>{{/state}}
  </div>
  {{/items}}
</div>
<form class="card" method="post" action="/act">
  <input type="hidden" name="token" value="{{token}}">
  {{#hidden}}<input type="hidden" name="{{name}}" value="{{value}}">{{/hidden}}
  {{#offers_force}}
  <label class="banner">
    <input type="checkbox" name="force" value="yes">
    Also requeue jobs whose worker was alive at the last check, or was never checked
  </label>
  {{/offers_force}}
  <label>Reason, for the audit log <input name="reason" required maxlength="500" autofocus></label>
  <div class="bar actions"><button class="primary">{{page_title}}</button><a href="/">Cancel</a></div>
</form>
)asset"},
