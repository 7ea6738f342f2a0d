{"timeline", R"asset(
<h2>Timeline</h2>
<ol class="timeline">
  <li data-state="{{state}}"><b>Now: {{state}}</b></li>
  {{#late_report}}<li><b>{{.}}</b> <small>{{caller}}</small></li>{{/late_report}}
  {{#events}}
  <li>
    <b>{{event}}</b> <small>{{actor}} · {{when}} · {{at}} UTC</small>
    <p>{{note}}</p>
    {{#evidence}}<details><summary>Evidence</summary><pre>{{evidence}}</pre></details>{{/evidence}}
  </li>
  {{/events}}
  {{#report}}<li><b>{{.}}</b> <small>{{caller}}</small></li>{{/report}}
  {{#began}}<li><b>Claimed</b> <small>{{caller}} · {{.}}</small></li>{{/began}}
</ol>
)asset"},
