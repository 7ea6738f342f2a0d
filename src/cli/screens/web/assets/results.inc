{"results", R"asset(
<h1>{{page_title}}</h1>
<p class="lead"><a href="./">Back to the overview</a></p>
{{#repeated}}<p class="banner" role="alert">{{.}}</p>{{/repeated}}
{{#notes}}<p class="card note">{{.}}</p>{{/notes}}
{{#items}}
<div class="card item">
  <a href="{{link}}">{{name}}</a>
  <div><b>{{outcome}}</b><p>{{summary}}</p>{{#hold}}<p>{{.}}</p>{{/hold}}</div>
  {{#state}}<span class="badge" data-state="{{.}}">{{.}}</span>{{/state}}
</div>
{{/items}}
)asset"},
