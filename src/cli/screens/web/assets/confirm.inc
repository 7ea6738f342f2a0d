{"confirm", R"asset(
<h1>{{page_title}}?</h1>
{{#error}}<p class="banner" role="alert"><b>Nothing was changed yet.</b> {{.}}</p>{{/error}}
{{#surprise}}<p class="banner" role="alert"><b>Nothing was changed yet,</b> because {{.}}. Check them again.</p>{{/surprise}}
<p class="consequence">{{^is_futile}}{{consequence}}{{/is_futile}}{{#is_futile}}That would change nothing.{{/is_futile}}</p>
{{^is_futile}}{{#session}}<p class="muted">This changes {{place}}.</p>{{/session}}{{/is_futile}}
<div class="card">
  {{#items}}
  <div class="item">
    <a href="{{link}}">{{name}}</a>
    <div>
      {{#stale}}<p class="fate">Changed since it was shown; it will be skipped.</p>{{/stale}}
      {{#fate}}<p class="fate" data-state="{{fate_name}}">{{fate}}</p>{{/fate}}
      <p>{{#running}}Running for {{age}}, {{brief_worker}}: {{reason}}{{/running}}{{^running}}{{summary}}{{/running}}</p>
      {{#hold}}<p>{{.}}</p>{{/hold}}
    </div>
    {{#state}}<span class="badge" data-state="{{.}}">{{.}}</span>{{/state}}
  </div>
  {{/items}}
</div>
{{#workers}}
<div class="card">
  <b>{{heading}}</b>
  {{#others}}
  <div class="item"><a href="{{link}}">{{name}}</a><p class="fate" data-state="{{fate_name}}">{{fate}}</p></div>
  {{/others}}
  {{#more}}<p class="muted">and {{.}} more</p>{{/more}}
  {{#gaps}}<p class="banner">{{.}}</p>{{/gaps}}
</div>
{{/workers}}
{{#is_futile}}<p><a href="./">Back to the overview</a></p>{{/is_futile}}
{{^is_futile}}
<form class="card" method="post" action="./act">
  <input type="hidden" name="token" value="{{token}}">
  {{#hidden}}<input type="hidden" name="{{name}}" value="{{value}}">{{/hidden}}
  {{#offers_force}}
  <label class="banner">
    <input type="checkbox" name="force" value="yes" {{#is_forced}}checked{{/is_forced}}>
    Also requeue jobs whose worker was alive at the last check, or was never checked.
    If the queue has the fence, such a worker is then stopped. To avoid two runs at once, use Stop worker instead.
  </label>
  {{/offers_force}}
  {{#grace}}<label>Grace period <input name="grace" value="{{.}}" required></label>{{/grace}}
  <label>Reason, for the audit log <input name="reason" value="{{typed_reason}}" required maxlength="500" autofocus></label>
  <div class="bar actions"><button class="primary">{{page_title}}</button><a href="./">Cancel</a></div>
</form>
{{/is_futile}}
)asset"},
