<?php
// Symfony Messenger with one message and the Doctrine transport. test/sources/suite/sources.py describes the commands.
require 'Doctrine/DBAL/autoload.php';
require 'Symfony/Component/Messenger/autoload.php';
require 'Symfony/Component/Messenger/Bridge/Doctrine/autoload.php';

use Symfony\Component\Messenger\Bridge\Doctrine\Transport\DoctrineTransport;
use Symfony\Component\Messenger\Bridge\Doctrine\Transport\PostgreSqlConnection;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Handler\HandlersLocator;
use Symfony\Component\Messenger\MessageBus;
use Symfony\Component\Messenger\Middleware\HandleMessageMiddleware;
use Symfony\Component\Messenger\Transport\Serialization\PhpSerializer;
use Symfony\Component\Messenger\Worker;

class Hold
{
    public function __construct(public string $name)
    {
    }
}

function hold(Hold $message): void
{
    file_put_contents($message->name, getenv('WORKER') . "\n", FILE_APPEND);
    while (!file_exists("$message->name.finish")) {
        usleep(100000);
    }
    if (file_exists("$message->name.fail")) {
        throw new RuntimeException('the job failed');
    }
}

$database = Doctrine\DBAL\DriverManager::getConnection(['driver' => 'pdo_pgsql', 'dbname' => getenv('PGDATABASE'), 'user' => getenv('PGUSER')]);
$options = PostgreSqlConnection::buildConfiguration('doctrine://default', ['auto_setup' => false]);
$transport = new DoctrineTransport(new PostgreSqlConnection($options, $database), new PhpSerializer());

if ($argv[1] === 'install') {
    $transport->setup();
}
foreach (array_slice($argv, 2) as $name) {
    $transport->send(new Envelope(new Hold($name)));
}
if ($argv[1] === 'work') {
    $bus = new MessageBus([new HandleMessageMiddleware(new HandlersLocator([Hold::class => ['hold']]))]);
    (new Worker(['async' => $transport], $bus))->run(['sleep' => 200000]);
}
