<?php
// A Laravel application with one job. test/sources/suite/sources.py describes the commands.
// With $LOCK_SECONDS, the job takes a lock in the tables cache and cache_locks, which must exist.
require 'Illuminate/autoload.php';

use Illuminate\Contracts\Debug\ExceptionHandler;
use Illuminate\Contracts\Queue\ShouldQueue;
use Illuminate\Foundation\Application;
use Illuminate\Queue\InteractsWithQueue;
use Illuminate\Queue\Middleware\WithoutOverlapping;
use Illuminate\Support\Facades\Facade;

class Hold implements ShouldQueue
{
    public function __construct(public string $name)
    {
    }

    public function handle(): void
    {
        file_put_contents($this->name, getenv('WORKER') . "\n", FILE_APPEND);
        while (!file_exists("$this->name.finish")) {
            usleep(100000);
        }
        if (file_exists("$this->name.fail")) {
            throw new RuntimeException('the job failed');
        }
    }

    public function failed(Throwable $error): void
    {
        file_put_contents("$this->name.failed", get_class($error) . "\n");
    }
}

class Exclusive extends Hold
{
    use InteractsWithQueue;

    protected int $order = 17;  // puts zero bytes into the payload

    public function middleware(): array
    {
        return [(new WithoutOverlapping($this->name))->dontRelease()->expireAfter((int) getenv('LOCK_SECONDS'))];
    }
}

$app = new Application(getcwd());
$app->instance('config', new Illuminate\Config\Repository([
    'cache' => ['default' => getenv('LOCK_SECONDS') ? 'database' : 'array', 'prefix' => 'shop-cache-', 'stores' => [
        'array' => ['driver' => 'array'], 'database' => ['driver' => 'database', 'table' => 'cache']]],
    'logging' => ['default' => 'errors', 'channels' => ['errors' => ['driver' => 'errorlog']]],
    'database' => ['default' => 'main', 'connections' => [
        'main' => ['driver' => 'pgsql', 'database' => getenv('PGDATABASE'), 'username' => getenv('PGUSER')]]],
    'queue' => ['default' => 'database', 'failed' => ['driver' => 'null'], 'connections' => [
        'database' => ['driver' => 'database', 'table' => 'jobs', 'queue' => 'default', 'retry_after' => 3600]]],
]));
$app->singleton(ExceptionHandler::class, Illuminate\Foundation\Exceptions\Handler::class);
// Release 8 has no such binding, and never resolves it.
$app->singleton(Illuminate\Contracts\Foundation\MaintenanceMode::class, Illuminate\Foundation\FileBasedMaintenanceMode::class);
Facade::setFacadeApplication($app);
foreach (['Bus', 'Cache', 'Database', 'Queue'] as $component) {
    $app->register("Illuminate\\$component\\{$component}ServiceProvider");
}
$app->boot();

if ($argv[1] === 'install') {
    // The migration that "artisan queue:table" writes.
    $stub = file_get_contents('Illuminate/Queue/Console/stubs/jobs.stub', use_include_path: true);
    $migration = eval('?>' . strtr($stub, ['{{tableClassName}}' => 'Jobs', '{{table}}' => 'jobs']));
    ($migration ?? new CreateJobsTable())->up();  // Release 8 names its class.
}
foreach (array_slice($argv, 2) as $name) {
    $app['queue']->push(getenv('LOCK_SECONDS') ? new Exclusive($name) : new Hold($name));
}
if ($argv[1] === 'work') {
    $artisan = new Illuminate\Console\Application($app, $app['events'], $app->version());
    $artisan->add(new Illuminate\Queue\Console\WorkCommand($app['queue.worker'], $app['cache.store']));
    exit($artisan->call('queue:work', ['--tries' => getenv('TRIES'), '--sleep' => 1, '--timeout' => 3000]));
}
