# The initializer that "ql3 attach --no-trigger" recommends.
require "active_record"
require "delayed_job_active_record"

Delayed::Worker.prepend(Module.new { def name; "#{ENV['QL3_WORKER']} #{super}"; end }) unless ENV["NAMED"].empty?
