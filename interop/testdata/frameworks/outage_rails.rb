# A worker of outage.py with the cache store of Rails.
require 'logger'
require 'active_support'
require 'active_support/cache'
require 'pg'

cache = ActiveSupport::Cache.lookup_store(:redis_cache_store, url: "redis://#{ARGV[0]}:#{ARGV[1]}", namespace: 'rb', read_timeout: 3)
database = nil
$stdout.sync = true

$stdin.each_line do |line|
  row = line.split.last
  page = cache.fetch("row:#{row}", expires_in: Integer(ENV['TTL'])) do
    puts 'query'
    database ||= PG.connect
    database.exec_params('SELECT page($1)', [row]).getvalue(0, 0)
  end
  puts page
rescue PG::Error
  database = nil
  puts 'failed'
end
