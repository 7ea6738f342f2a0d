{"halt_list", R"asset(
{{#halts}}
<div class="banner bar halt" role="alert" data-key="{{origin}}">
  <div><b>Dispatch is halted</b>: {{reason}} <small>{{origin}}, {{when}}</small>
    {{#confirmation}}<p>To confirm the server, follow the advice of this command:</p><pre>{{.}}</pre>{{/confirmation}}
  </div>
  {{#can_dispatch}}{{#halt}}
  <form class="end" method="post" action="./confirm">
    <input type="hidden" name="token" value="{{token}}">
    <input type="hidden" name="halt" value="{{halt}}">
    <button name="action" value="unhalt">End this halt…</button>
  </form>
  {{/halt}}{{/can_dispatch}}
</div>
{{/halts}}
)asset"},
