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
{{#can_act}}{{#may_record_success}}
<h2>What does the external system show?</h2>
<form class="bar" method="post" action="./confirm">
  <input type="hidden" name="token" value="{{token}}">
  <input type="hidden" name="attempt" value="{{attempt}}">
  <input type="hidden" name="state" value="{{state}}">
  <button name="action" value="succeeded">Succeeded…</button>
  {{#may_record_failure}}
  <button name="action" value="failed">Failed…</button>
  <button name="action" value="not_sent">Not sent…</button>
  {{/may_record_failure}}
  {{#undecided}}<button name="action" value="unknown">Cannot tell…</button>{{/undecided}}
</form>
{{/may_record_success}}{{/can_act}}
{{>timeline}}
{{>commands}}
)asset"},
