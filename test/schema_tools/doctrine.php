<?php
// doctrine.php migrate|rollback|difference|create
// Debian has no Doctrine Migrations. Like it, this compares the ORM's schema with the database in both directions.
require 'Doctrine/ORM/autoload.php';

use Doctrine\ORM\Mapping\ClassMetadata;

class Job
{
    public $id, $status, $note;

    public static function loadMetadata(ClassMetadata $entity): void
    {
        $entity->setPrimaryTable(['name' => 'jobs']);
        $entity->mapField(['fieldName' => 'id', 'type' => 'integer', 'id' => true]);
        foreach (array_filter(['status', getenv('MORE_COLUMNS')]) as $name) {
            $entity->mapField(['fieldName' => $name, 'type' => 'text', 'nullable' => true]);
        }
    }
}

$configuration = new Doctrine\ORM\Configuration();
$configuration->setMetadataDriverImpl(new Doctrine\Persistence\Mapping\Driver\StaticPHPDriver([]));
$configuration->setProxyDir('.');
$configuration->setProxyNamespace('Proxies');
$configuration->setSchemaAssetsFilter(function ($asset) {
    $name = is_string($asset) ? $asset : $asset->getName();
    return $name !== 'doctrine_migration_versions' && preg_match(getenv('FILTER') ?: '~~', $name);
});
$db = Doctrine\DBAL\DriverManager::getConnection(['driver' => 'pdo_pgsql', 'user' => getenv('PGUSER'), 'dbname' => getenv('PGDATABASE')], $configuration);
$entities = new Doctrine\ORM\EntityManager($db, $configuration);
if (file_exists('Ql3Schemas.php')) {
    require 'Ql3Schemas.php';
    $listener = new App\EventListener\Ql3Schemas();
    $entities->getEventManager()->addEventListener((new ReflectionClass($listener))->getAttributes()[0]->getArguments(), $listener);
}
$tool = new Doctrine\ORM\Tools\SchemaTool($entities);
$classes = [$entities->getClassMetadata(Job::class)];

if ($argv[1] === 'rollback') {
    array_map([$db, 'executeStatement'], json_decode(file_get_contents('migrations/last.json'))->down);
} elseif ($argv[1] === 'create') {
    $tool->createSchema($classes);
} else {
    $manager = $db->createSchemaManager();
    [$actual, $model] = [$manager->introspectSchema(), $tool->getSchemaFromMetadata($classes)];
    $statements = fn ($from, $to) => $db->getDatabasePlatform()->getAlterSchemaSQL($manager->createComparator()->compareSchemas($from, $to));
    [$up, $down] = [$statements($actual, $model), $statements($model, $actual)];
    if ($argv[1] === 'difference') exit(implode("\n", [...$up, ...$down]));
    @mkdir('migrations');
    file_put_contents('migrations/last.json', json_encode(['up' => $up, 'down' => $down]));
    array_map([$db, 'executeStatement'], [...$up, 'CREATE TABLE IF NOT EXISTS doctrine_migration_versions (version text PRIMARY KEY)']);
}
