{"overview", R"asset(
<h1 {{#clear}}data-state="alive"{{/clear}}>{{page_title}}</h1>
<p class="lead">
  {{#session}}Read at {{read_at}} UTC.{{/session}}
  {{#refresh}}<a href="./?still=1">Stop refreshing</a>{{/refresh}}
  {{^refresh}}<a href="./">Refresh every 5 s</a>{{/refresh}}
</p>
{{>halt_list}}
{{#banners}}
<div class="banner" role="alert" data-key="{{title}}"><b>{{title}}</b>: {{reason}}{{#fix}}<pre>{{fix}}</pre>{{/fix}}</div>
{{/banners}}
{{#problems}}
<a class="card item problem" href="{{link}}" data-state="{{state}}">
  <span class="badge">{{state}}</span>
  <div><b>{{title}}</b> <small>{{example}}</small><p>{{reason}}</p><p>{{advice}}</p>{{^remedy}}{{#purpose}}<p>Fix: {{.}}</p>{{/purpose}}{{/remedy}}</div>
  <small>{{checked}}</small>
</a>
{{#remedy}}
<div class="card remedy" data-key="{{link}}" data-state="{{state}}"><p class="muted">{{purpose}}:</p><pre>{{remedy}}</pre></div>
{{/remedy}}
{{/problems}}

<h2>Jobs by state</h2>
{{#kinds}}
<section class="card" data-key="{{kind}}">
  <div class="bar">
    <h3>{{kind}}</h3><small>{{checked}}</small>
    {{#can_act}}
    <form class="end" method="post" action="./confirm">
      <input type="hidden" name="token" value="{{token}}">
      <input type="hidden" name="kind" value="{{kind}}">
      {{#paused}}<button name="action" value="resume">Resume…</button>{{/paused}}
      {{^paused}}<button name="action" value="pause">Pause…</button>{{/paused}}
    </form>
    {{/can_act}}
  </div>
  <div class="counts">
    {{#counts}}
    {{#link}}<a href="{{link}}" data-state="{{state}}"><b>{{count}}</b> {{state}}</a>{{/link}}
    {{^link}}<span class="muted"><b>{{count}}</b> {{state}}</span>{{/link}}
    {{/counts}}
  </div>
  {{#waiting}}<p class="waiting muted">Waiting: {{waiting}}.</p>{{/waiting}}
  {{#fates}}<p class="waiting muted">In {{fates}}.</p>{{/fates}}
</section>
{{/kinds}}
{{#healthy}}
<section class="card">
  <div class="bar"><h3>{{healthy}} without a problem</h3><a class="end" href="./?all=1">Show each</a></div>
  <div class="counts">
    {{#healthy_counts}}
    {{#link}}<a href="{{link}}" data-state="{{state}}"><b>{{count}}</b> {{state}}</a>{{/link}}
    {{^link}}<span class="muted"><b>{{count}}</b> {{state}}</span>{{/link}}
    {{/healthy_counts}}
  </div>
</section>
{{/healthy}}
{{^has_kinds}}<p class="card muted">No source that this role may see is attached.</p>{{/has_kinds}}
{{#notes}}<p class="muted">{{.}}</p>{{/notes}}
{{#failed_checks}}<p class="card"><b>Failed installation check</b> {{.}}</p>{{/failed_checks}}

{{#has_findings}}
<h2 id="protection">Protection</h2>
<p class="muted">If a worker died now, would its jobs come back? These are the other findings of <code>ql3 doctor</code>.</p>
<div class="card">
  {{#findings}}
  <div class="item finding" data-key="{{title}}">
    <span class="badge" data-state="{{level}}">{{level}}</span>
    <div><b>{{title}}</b> {{reason}}{{#fix}}<p>Fix: {{fix}}</p>{{/fix}}</div>
  </div>
  {{/findings}}
</div>
<p class="muted">{{assumptions}}</p>
{{/has_findings}}

{{#has_oldest}}
<h2>Oldest running jobs</h2>
<div class="card" data-key="oldest">
  {{#oldest}}
  <div class="item" data-key="{{link}}">
    <a href="{{link}}">{{name}}</a>
    <p><b>{{age}}</b>, {{brief_worker}}</p>
    <span class="badge" data-state="{{state}}">{{state}}</span>
  </div>
  {{/oldest}}
</div>
{{/has_oldest}}

<h2>Latest requeues</h2>
<div class="card" data-key="requeues">
  {{#requeues}}
  <div class="item" data-key="{{name}}">{{#link}}<a href="{{link}}">{{name}}</a>{{/link}}{{^link}}<span>{{name}}</span>{{/link}}
    <p>{{reason}}</p><small>{{when}}</small></div>
  {{/requeues}}
  {{^requeues}}<p class="muted">{{no_requeues}}</p>{{/requeues}}
</div>
{{#has_failures}}
<h2>Jobs that failed with their worker</h2>
<div class="card" data-key="failures">
  {{#failures}}
  <div class="item" data-key="{{name}}">{{#link}}<a href="{{link}}">{{name}}</a>{{/link}}{{^link}}<span>{{name}}</span>{{/link}}
    <p>{{reason}}</p><small>{{when}}</small></div>
  {{/failures}}
</div>
{{/has_failures}}
{{#can_dispatch}}
<form class="bar actions" method="post" action="./confirm">
  <input type="hidden" name="token" value="{{token}}">
  <button name="action" value="halt">Halt dispatch…</button>
</form>
{{/can_dispatch}}
)asset"},
