{"results", R"asset(
<h1>{{page_title}}</h1>
<p class="lead"><a href="/">Back to the overview</a></p>
{{#relayed}}
<p class="lead">For a kind that ql3 watch mirrors, a change takes effect once the queue's database accepts it. Check the overview.</p>
{{/relayed}}
{{#items}}
<div class="card item">
  <a href="{{link}}">{{name}}</a>
  <div><b>{{outcome}}</b><p>{{summary}}</p></div>
  {{#state}}<span class="badge" data-state="{{.}}">{{.}}</span>{{/state}}
</div>
{{/items}}
)asset"},
