{"confirm", R"asset(
<h1>{{page_title}}?</h1>
<p class="consequence">{{consequence}}</p>
{{#session}}<p class="muted">This changes {{place}}.</p>{{/session}}
<div class="card">
  {{#items}}
  <div class="item">
    <a href="{{link}}">{{name}}</a>
    <p>
      {{#stale}}<b>Changed since it was shown; it will be skipped.</b>{{/stale}}
      {{#warning}}<b>{{.}}</b>{{/warning}}
      {{#listed}}Running for {{age}} on {{worker}}: {{reason}}{{/listed}}{{^listed}}{{summary}}{{/listed}}
    </p>
    {{#state}}<span class="badge" data-state="{{.}}">{{.}}</span>{{/state}}
  </div>
  {{/items}}
</div>
{{#stop}}
<div class="card">
  <b>Worker {{stopped_worker}}</b>
  <p>{{effect}}</p>
  <div class="bar">{{#others}}<a href="{{link}}">Job {{id}}</a>{{/others}}{{#more}}and {{.}} more{{/more}}</div>
</div>
{{/stop}}
<form class="card" method="post" action="./act">
  <input type="hidden" name="token" value="{{token}}">
  {{#hidden}}<input type="hidden" name="{{name}}" value="{{value}}">{{/hidden}}
  {{#offers_force}}
  <label class="banner">
    <input type="checkbox" name="force" value="yes">
    Also requeue jobs whose worker was alive at the last check, or was never checked.
    If the queue has the fence, such a worker is then stopped. To avoid two runs at once, use Stop worker instead.
  </label>
  {{/offers_force}}
  {{#stop}}<label>Grace period <input name="grace" value="{{grace}}" required></label>{{/stop}}
  <label>Reason, for the audit log <input name="reason" required maxlength="500" autofocus></label>
  <div class="bar actions"><button class="primary">{{page_title}}</button><a href="./">Cancel</a></div>
</form>
)asset"},
