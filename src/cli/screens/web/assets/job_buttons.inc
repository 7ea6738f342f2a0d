{"job_buttons", R"asset(
<input type="hidden" name="token" value="{{token}}">
<button class="primary" name="action" value="requeue">Requeue…</button>
<button name="action" value="stop">Stop worker…</button>
{{^is_unreleasable}}<button name="action" value="release">Release…</button>{{/is_unreleasable}}
<button name="action" value="park">Park…</button>
)asset"},
