# schema_tasks.rb dump|load FILE [INITIALIZER]: what Rails's db:schema:dump and db:schema:load do.
require "active_record"

command, file, initializer = ARGV
load initializer if initializer
ActiveRecord::Migration.verbose = false
ActiveRecord::Base.establish_connection(adapter: "postgresql", database: ENV.fetch("PGDATABASE"))
if command == "dump"
  source = ActiveRecord.version >= Gem::Version.new("7.2") ? ActiveRecord::Base.connection_pool : ActiveRecord::Base.connection
  File.open(file, "w") { |out| ActiveRecord::SchemaDumper.dump(source, out) }
else
  load file
end
