{"dispatches", R"asset(
<h1>Dispatches</h1>
{{>halt_list}}
{{#sees_dispatches}}
<div class="card counts">
  {{#counts}}
  {{#link}}<a href="{{link}}" data-state="{{state}}"><b>{{count}}</b> {{state}}</a>{{/link}}
  {{^link}}<span class="muted"><b>{{count}}</b> {{state}}</span>{{/link}}
  {{/counts}}
</div>
<form class="filters" action="./dispatches">
  <label>State
    <select name="state">
      <option value="">any</option>
      {{#states}}<option {{#selected}}selected{{/selected}}>{{name}}</option>{{/states}}
    </select>
  </label>
  <label>Request, attempt or item <input name="q" value="{{q}}"></label>
  <button>Filter</button>
</form>
{{#scope}}<p class="muted">{{.}} <a href="./dispatches">List all open attempts</a></p>{{/scope}}
{{#has_attempts}}
<table class="card">
  <thead><tr><th>Request / item</th><th>State</th><th>Action</th><th>Began</th><th>Detail</th></tr></thead>
  <tbody>
    {{#attempts}}
    <tr>
      <td><a href="{{link}}">{{name}}</a></td>
      <td><span class="badge" data-state="{{state}}">{{state}}</span></td>
      <td>{{action}}</td>
      <td>{{began}}</td>
      <td class="muted">{{detail}}</td>
    </tr>
    {{/attempts}}
  </tbody>
</table>
{{/has_attempts}}
{{^has_attempts}}
<p class="card muted">No open attempt matches. A finished one is found by its exact request, or by its UUID.</p>
{{/has_attempts}}
{{>pages}}
{{/sees_dispatches}}
{{^sees_dispatches}}<p class="card muted">{{obstacle}}</p>{{/sees_dispatches}}
)asset"},
