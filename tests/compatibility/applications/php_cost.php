<?php
// Requests with a session of 1 kB in phpredis's handler, as tools/bench drives them: php_cost.php COUNT PORT...
// As under a web server, each request connects, reads its session and writes it back. The ports take turns.
// tests/harness/loomtools/bench/real_programs.py describes the interface.
declare(strict_types=1);

const SESSIONS = 100;

ini_set('display_errors', 'stderr');
ini_set('session.save_handler', 'redis');
ini_set('session.use_cookies', '0');
ini_set('session.cache_limiter', '');
set_error_handler(fn (int $level, string $message) => throw new ErrorException($message, 0, $level));

function serve(int $request, int $port): void
{
    session_save_path("tcp://127.0.0.1:$port");
    session_id('visitor' . $request % SESSIONS);
    session_start();
    if (($_SESSION['visits'] ?? 0) !== intdiv($request, SESSIONS)) {
        throw new RuntimeException("request $request has read an old session");
    }
    $_SESSION = ['visits' => intdiv($request, SESSIONS) + 1, 'cart' => str_repeat('x', 1000)];
    session_write_close();
}

$ports = array_map('intval', array_slice($argv, 2));
$request = 0;
foreach (['start' => SESSIONS, 'end' => SESSIONS + (int) $argv[1] * count($ports)] as $mark => $end) {
    for (; $request < $end; ++$request) {
        serve($request, $ports[$request % count($ports)]);
    }
    fwrite(STDOUT, "$mark\n");
}
