{"jobs", R"asset(
<h1>Jobs</h1>
<form class="filters" action="./jobs">
  <label>Kind
    <select name="kind">
      <option value="">all</option>
      {{#kinds}}<option {{#selected}}selected{{/selected}}>{{name}}</option>{{/kinds}}
    </select>
  </label>
  <label>State
    <select name="state">
      <option value="">any</option>
      {{#states}}<option {{#selected}}selected{{/selected}}>{{name}}</option>{{/states}}
    </select>
  </label>
  <label>Host or worker <input name="host" value="{{host}}"></label>
  <label>Id, worker or reason <input name="q" value="{{q}}"></label>
  {{#unrecorded}}<label>No recorded worker <input type="checkbox" name="unrecorded" value="1" checked></label>{{/unrecorded}}
  <button>Filter</button>
</form>
{{#one_worker}}<p class="muted">These are the jobs of one entry of the Workers screen. <a href="./jobs">List all jobs</a></p>{{/one_worker}}
{{#unreadable}}<div class="banner" role="alert"><b>Cannot list the jobs of</b> {{.}}</div>{{/unreadable}}
{{#hidden_queues}}<p class="banner" role="alert">{{.}}</p>{{/hidden_queues}}
{{#has_sections}}
<form method="post" action="./confirm">
  {{#can_act}}
  <div class="bar actions">
    {{>job_buttons}}
    {{^all_selected}}<a class="end" href="{{here}}&amp;all=1">Select all on this page</a>{{/all_selected}}
    {{#all_selected}}<a class="end" href="{{here}}">Select none</a>{{/all_selected}}
  </div>
  {{/can_act}}
  {{#sections}}
  <h2>{{kind}}</h2>
  <table class="card">
    <thead><tr><th>Job</th><th>State</th><th>Worker</th><th>Age</th><th>Evidence</th></tr></thead>
    <tbody>
      {{#jobs}}
      <tr>
        <td>
          {{#can_act}}{{#is_mirrored}}
          <input type="checkbox" name="job" value="{{selection_with_kind}}" aria-label="Select job {{id}} of {{kind}}"
                 {{#all_selected}}checked{{/all_selected}}>
          {{/is_mirrored}}{{/can_act}}
          <a href="{{link}}">{{id}}</a> <small>{{type}}</small>
        </td>
        <td><span class="badge" data-state="{{state}}">{{state}}</span></td>
        <td title="{{worker}}">{{brief_worker}}</td>
        <td>{{age}}</td>
        <td class="muted">{{#is_mirrored}}{{reason}}{{^delayed}} <small>(checked {{checked}})</small>{{/delayed}}{{/is_mirrored}}{{^is_mirrored}}its worker was alive at the last check{{/is_mirrored}}</td>
      </tr>
      {{/jobs}}
    </tbody>
  </table>
  {{/sections}}
</form>
{{/has_sections}}
{{^sections}}{{#has_kinds}}<p class="card muted">No listed job matches.</p>{{/has_kinds}}{{/sections}}
{{^has_kinds}}<p class="card muted">No source that this role may see is attached.</p>{{/has_kinds}}
{{#omitted}}
<p class="muted">Not listed: {{.}} with a live worker. Use the search box to open one by its id.</p>
{{/omitted}}
{{>pages}}
)asset"},
