# An Active Record application with one job. test/sources/suite/sources.py describes the commands.
require "active_record"
require "delayed_job_active_record"
require "erb"

if ENV["LOCAL_ZONE"]
  ENV["TZ"] = ENV["LOCAL_ZONE"]
  (ActiveRecord.respond_to?(:default_timezone=) ? ActiveRecord : ActiveRecord::Base).default_timezone = :local
end
ActiveRecord::Base.establish_connection(adapter: "postgresql", database: ENV.fetch("PGDATABASE"))

Hold = Struct.new(:name) do
  def perform
    File.write(name, "#{ENV.fetch('WORKER')}\n", mode: "a")
    sleep 0.1 until File.exist?("#{name}.finish")
    raise "the job failed" if File.exist?("#{name}.fail")
  end
end

command, *jobs = ARGV
if command == "install"
  # The migration that "rails generate delayed_job:active_record" writes.
  template = File.read(Gem.find_files("generators/delayed_job/templates/migration.rb").first)
  eval ERB.new(template).result_with_hash(migration_version: "[6.1]")
  CreateDelayedJobs.migrate(:up)
end
jobs.each { |name| Delayed::Job.enqueue(Hold.new(name)) }
Delayed::Worker.new(sleep_delay: 0.3, quiet: false).start if command == "work"
