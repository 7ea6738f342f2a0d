{"timeline", R"asset(
<h2>Timeline</h2>
<ol class="timeline">
  <li data-state="{{state}}">
    <b>Now: {{state}}</b>
    {{#listed_since}}<small>this run was first listed {{.}}</small>{{/listed_since}}
  </li>
  {{#events}}
  <li>
    <b>{{event}}</b> <small>{{actor}} · {{when}} · {{at}} UTC</small>
    <p>{{note}}</p>
    {{#has_evidence}}<details><summary>Evidence</summary><pre>{{evidence}}</pre></details>{{/has_evidence}}
  </li>
  {{/events}}
  {{#began}}<li><b>Claimed</b> <small>{{caller}} · {{.}}</small></li>{{/began}}
</ol>
)asset"},
