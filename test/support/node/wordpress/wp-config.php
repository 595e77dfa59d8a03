<?php
// Reads the same variables as Docker's image.
foreach (['HOST', 'NAME', 'USER', 'PASSWORD'] as $part) {
    define("DB_$part", getenv("WORDPRESS_DB_$part"));
}
$table_prefix = 'wp_';

// The test node reaches nothing outside.
define('WP_HTTP_BLOCK_EXTERNAL', true);
define('DISABLE_WP_CRON', true);

require_once ABSPATH . 'wp-settings.php';
