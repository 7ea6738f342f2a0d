{"job", R"asset(
<h1>{{page_title}} <span class="badge" data-state="{{state}}">{{state}}</span></h1>
<p class="lead">{{summary}}</p>
{{#warning}}<p class="banner" role="alert">{{.}}</p>{{/warning}}
{{#crash_loop}}<p class="banner" role="alert">{{.}}</p>{{/crash_loop}}
{{#listed}}{{^delayed}}
<dl class="card">
  <dt>Kind</dt><dd>{{kind}}</dd>
  {{#type}}<dt>Type</dt><dd>{{type}}</dd>{{/type}}
  <dt>Age</dt><dd>{{age}}</dd>
  <dt>Run</dt><dd>{{run}}</dd>
  <dt>Worker</dt><dd>{{worker}}</dd>
  {{#wrapper_host}}<dt>Host</dt><dd>{{.}}</dd>{{/wrapper_host}}
  {{#own_record}}<dt>The queue has</dt><dd>{{.}}</dd>{{/own_record}}
  <dt>Evidence</dt><dd>{{reason}}</dd>
  <dt>Checked</dt><dd>{{checked}}</dd>
  {{#advice}}<dt>Note</dt><dd>{{.}}</dd>{{/advice}}
</dl>
{{/delayed}}{{/listed}}
{{#can_act}}{{#selection}}
<form class="bar actions" method="post" action="./confirm">
  <input type="hidden" name="kind" value="{{kind}}">
  <input type="hidden" name="job" value="{{selection}}">
  {{^delayed}}{{>job_buttons}}{{/delayed}}
  {{#delayed}}
  <input type="hidden" name="token" value="{{token}}">
  {{#parked}}<button name="action" value="release">Release…</button>{{/parked}}
  {{^parked}}<button name="action" value="park">Park…</button>{{/parked}}
  {{/delayed}}
</form>
{{/selection}}{{/can_act}}
{{>timeline}}
{{>commands}}
)asset"},
