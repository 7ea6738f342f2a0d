DROP VIEW IF EXISTS @source@, @schema@.@prefix@_finished;
DROP TRIGGER IF EXISTS ql3_taken ON @table@;
DROP TRIGGER IF EXISTS ql3_truncated ON @table@;
DROP FUNCTION IF EXISTS
  @transition@(text, text, timestamptz, text, jsonb),
  @schema@.@prefix@_taken(),
  @schema@.@prefix@_truncated(),
  @schema@.@prefix@_prune(),
  @schema@.@prefix@_client_name(),
  @schema@.@prefix@_parse_name(text),
  @schema@.@prefix@_count_death(text, boolean);
DROP TABLE IF EXISTS @schema@.@records@, @schema@.@prefix@_deaths;

-- Include: incarnation-remove
