COMMENT ON FUNCTION ql3.ql3_claim(text, integer, interval, uuid, text[]) IS
  'Claims up to page_size jobs for the duration of the lease, oldest lost_at first. If kinds is NULL, it covers every kind '
  'granted to the caller. Pass a token to make the call safe to repeat: a repeat returns the claims still held and takes no new '
  'ones. An empty result means that nothing is claimable now. A claim that found nothing leaves its token unused, so its repeat '
  'can claim jobs. An unreadable source raises a WARNING.';

COMMENT ON FUNCTION ql3.ql3_stop_overdue IS
  'Requests at most one stop for a job that has overrun the --max-runtime of its kind, and audits it. Returns NULL if no stop is '
  'due or the kind is paused. With --restart-stalled it also checks for stalls, and then the key result is watching or restarted.';
