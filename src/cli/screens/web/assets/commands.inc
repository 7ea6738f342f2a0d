{"commands", R"asset(
<h2>Command line</h2>
{{#suggestions}}<p class="muted">{{purpose}}:</p><pre>{{command}}</pre>{{/suggestions}}
)asset"},
