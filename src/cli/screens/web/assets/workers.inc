{"workers", R"asset(
<h1>Workers</h1>
<p class="lead">Those that have running jobs. A live worker's job can still be stuck.</p>
{{#gaps}}<p class="banner" role="alert">{{.}}</p>{{/gaps}}
{{#workers}}
<section class="card">
  <div class="bar">
    <h3>{{worker}}</h3><span class="badge" data-state="{{state}}">{{state}}</span>
    <a class="end" href="{{all}}">{{count}} of kind {{kind}}</a>
  </div>
  <dl>
    <dt>Host</dt><dd>{{host}}</dd>
    <dt>Evidence</dt><dd>{{evidence}} <small>checked {{checked}}</small></dd>
    {{#oldest}}<dt>Job</dt><dd><a href="{{link}}">{{id}}</a> {{type}} <small>running for {{age}}</small></dd>{{/oldest}}
  </dl>
</section>
{{/workers}}
{{^workers}}{{^gaps}}<p class="card muted">No worker has a running job.</p>{{/gaps}}{{/workers}}
)asset"},
