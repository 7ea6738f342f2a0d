{"dispatch", R"asset(
<h1>{{page_title}} <span class="badge" data-state="{{state}}">{{state}}</span></h1>
<p class="lead">{{summary}}</p>
<dl class="card">
  <dt>Action</dt><dd>{{action}}</dd>
  <dt>Arguments</dt><dd><code>{{arguments}}</code></dd>
  <dt>Caller</dt><dd>{{caller}}</dd>
  <dt>Attempt</dt><dd><code>{{attempt}}</code></dd>
</dl>
<h2>Recorded outcomes</h2>
<dl class="card">
  <dt>Caller</dt><dd>{{caller_outcome}}</dd>
  <dt>Probe</dt><dd>{{probe_outcome}}</dd>
  <dt>Operator</dt><dd>{{operator_outcome}}</dd>
  <dt>Detail</dt><dd>{{detail}}</dd>
</dl>
{{#can_dispatch}}{{#has_buttons}}
<h2>What does the external system show?</h2>
<form class="card" method="post" action="./confirm">
  <input type="hidden" name="token" value="{{token}}">
  <input type="hidden" name="attempt" value="{{attempt}}">
  <input type="hidden" name="state" value="{{standing}}">
  {{#buttons}}
  <div class="bar actions choice">{{purpose}}: <button class="end" name="action" value="{{value}}">{{label}}…</button></div>
  {{/buttons}}
</form>
{{/has_buttons}}{{/can_dispatch}}
{{>timeline}}
{{>commands}}
)asset"},
