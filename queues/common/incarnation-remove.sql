-- Removes the leases and exit records of "ql3 run". Drop the source view and the trigger first.
-- Running wrappers log a warning and continue unprotected.

DROP FUNCTION IF EXISTS
  @schema@.@prefix@_incarnation(),
  @schema@.@prefix@_incarnation_register(text, interval, text, integer, interval, boolean),
  @schema@.@prefix@_incarnation_renew(text, boolean),
  @schema@.@prefix@_incarnation_exit(text, integer),
  @schema@.@prefix@_incarnation_ended(),
  @schema@.@prefix@_incarnation_has_job(text),
  @schema@.@prefix@_incarnation_released(text),
  @schema@.@prefix@_incarnation_release(),
  @schema@.@prefix@_named_incarnations(),
  @schema@.@prefix@_prune_children(),
  @schema@.@prefix@_incarnation_prune();
DROP VIEW IF EXISTS @schema@.@prefix@_incarnation_states;
DROP TABLE IF EXISTS @schema@.@prefix@_incarnations;
DROP FUNCTION IF EXISTS @schema@.@prefix@_incarnation_guard();
