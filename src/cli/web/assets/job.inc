{"job", R"asset(
<h1>{{page_title}} <span class="badge" data-state="{{state}}">{{state}}</span></h1>
<p class="lead">{{summary}}</p>
{{#listed}}
<dl class="card">
  <dt>Kind</dt><dd>{{kind}}</dd>
  <dt>Run</dt><dd>{{run}}</dd>
  <dt>Worker</dt><dd>{{worker}}</dd>
  <dt>Evidence</dt><dd>{{reason}}</dd>
  <dt>Checked</dt><dd>{{checked}}</dd>
</dl>
{{#can_act}}
<form class="bar actions" method="post" action="/confirm">
  <input type="hidden" name="job" value="{{selection}}">
  {{>job_buttons}}
</form>
{{/can_act}}
{{/listed}}
{{>timeline}}
{{>commands}}
)asset"},
