{"pages", R"asset(
<nav class="bar" aria-label="Pages">
  {{#previous}}<a href="{{previous}}" rel="prev">Previous</a>{{/previous}}
  <span class="muted">Page {{page}}</span>
  {{#next}}<a href="{{next}}" rel="next">Next</a>{{/next}}
</nav>
)asset"},
