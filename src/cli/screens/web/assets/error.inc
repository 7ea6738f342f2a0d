{"error", R"asset(
<h1>{{page_title}}</h1>
{{#repeated}}<p class="banner" role="alert">{{.}}</p>{{/repeated}}
<p class="banner" role="alert">{{message}}</p>
<p><a href="./">Back to the overview</a></p>
)asset"},
