{"timeline", R"asset(
<h2>Timeline</h2>
<ol class="timeline">
  <li data-state="{{state}}"><b>Now: {{state}}</b></li>
  {{#events}}
  <li>
    <b>{{event}}</b> <small>{{actor}} · {{when}} · {{at}} UTC</small>
    <p>{{note}}</p>
    {{#evidence}}<details><summary>Evidence</summary><pre>{{evidence}}</pre></details>{{/evidence}}
  </li>
  {{/events}}
  {{#began}}<li><b>Claimed</b> <small>{{caller}} · {{.}}</small></li>{{/began}}
</ol>
)asset"},
