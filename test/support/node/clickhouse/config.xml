<clickhouse>
  <logger><level>warning</level><console>1</console></logger>
  <listen_host>0.0.0.0</listen_host>
  <http_port>8123</http_port>
  <path>/var/lib/clickhouse/</path>
  <users_config>users.xml</users_config>
  <mark_cache_size>5368709</mark_cache_size>
</clickhouse>
