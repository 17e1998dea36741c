import type { HelpText } from './help-text.ts';

/** Help for the commands that set up, run and change a cluster. */
export const CLUSTER_HELP: Readonly<Record<string, HelpText>> = {
  demo: [
    'watch a cluster survive the loss of a zone',
    "Start three zones on this machine and book a year of a bank's transactions. Meanwhile kill one zone and start it again. Then compare every balance with the bank's record. Nothing is left behind, unless --keep is given.",
    'demo',
  ],
  up: [
    'run a three-zone cluster on this machine',
    "Run three servers, one for each zone, on this machine until Ctrl-C. They listen on ports 7401 to 7403, where the other commands look by default. The data is kept for the next start. For a program's own tests, use --single --temporary, which runs one server and deletes its data at the end.",
    'up',
    'up --port 7601 --data second',
    'up --single --temporary --port 0 --json',
    'up --single --temporary --port 0 --json --bank --client cards=writer,reader --client loans=lender,reader',
  ],
  status: [
    'show whether the cluster is healthy',
    "Show each replica of each unit: its role, its leader, and how far it lags behind. The column 'rules' is the cluster version. Problems are listed below the table.",
    'status',
    'status --servers 10.0.0.1:7401 --json',
  ],
  init: [
    'write the files for a new cluster',
    'Write the id, secret, certificates, configurations and systemd units of a new cluster, in a folder for each machine. Clients reach a server at PORT (default 7401), Prometheus at PORT + 30, and other servers at PORT + 100. Leaders are placed in the city of the first server. With --join, write the files of one more server for an existing cluster.',
    'init retail --administrator ann --server hangzhou/hz1=10.0.0.1 --server hangzhou/hz2=10.0.1.1 --server shanghai/sh1=10.1.0.1',
    'init treasury --server a=10.0.0.2 --console --token-issuer https://id.bank.example --token-audience evenkeel --token-keys-url https://id.bank.example/jwks.json',
    'init retail --join shanghai/sh2=10.1.1.1',
  ],
  doctor: [
    'check that this machine can run a server',
    "Check this machine and a server's configuration, before the server starts or while it runs. Run it as the user that runs the server. Exits with 1 if a check fails.",
    'doctor --config /etc/evenkeel/config.json',
  ],
  server: [
    'run one server',
    'Run one server of a cluster until it gets SIGTERM or Ctrl-C. A flag overrides its environment variable, which overrides the configuration file.',
    'server --config /etc/evenkeel/config.json',
  ],
  member: [
    'add, remove and replace servers',
    'Change the servers of a running cluster. Transfers are booked throughout.',
    'member list',
  ],
  'member add': [
    'add a server',
    "Add a server that was started with the setting 'join'. It catches up before it votes. 'evenkeel init --join' writes its files and prints this command.",
    'member add 4 --zone sh2 --address 10.1.1.1:7401 --peer-address 10.1.1.1:7501',
  ],
  'member remove': [
    'remove servers',
    'Remove servers from the cluster permanently. Their ids can never be used again.',
    'member remove 4',
  ],
  'member replace': [
    'replace a server that has lost its disk',
    'Replace a server that has lost its disk. The new server has the same addresses and a new id. Run the command on the machine of that server, with the new disk mounted. If the command is interrupted, run it again.',
    "member replace 3 --config /etc/evenkeel/config.json --start 'systemctl start evenkeel'",
  ],
  'member set-address': [
    "change a server's IP address or host name",
    'Move a server, with its data, to another IP address or host name. Its ports stay the same. The command rewrites the configuration files, and waits until the server answers at the new address. The other servers then switch to that address without a restart. If the command is interrupted, run it again.',
    "member set-address 3 10.1.0.9 --config /etc/evenkeel/config.json --start 'systemctl restart evenkeel'",
  ],
  'member readmit': [
    'let a refused server rejoin with the data that it has',
    "Let a server that exits with disk_replaced rejoin, by declaring that its data folder is the genuine one. Use this command if a clone has taken the server's place, or if most servers were restored from disk snapshots. Run the command on the server's machine, and then start the server. The command needs no other server, and the server keeps its books.",
    'member readmit 2 --config /etc/evenkeel/config.json',
  ],
  'member list': [
    'list the servers',
    'List the servers with their zone and addresses, and the number of units in which each server votes, stands by (has a replica but no vote) or learns (is still catching up).',
    'member list',
  ],
  zone: [
    'add, remove and drain zones',
    'A zone is a group of servers that can fail together, usually one data centre.',
    'zone list',
  ],
  'zone list': [
    'list the zones',
    'List the zones with their city, leader weight and servers, and the number of units that each holds and leads.',
    'zone list',
  ],
  'zone add': [
    'add a zone',
    "Add an empty zone. 'evenkeel member add' then adds servers to it.",
    'zone add sh2 --city shanghai',
  ],
  'zone set': [
    "change a zone's leader weight or city",
    'Change the leader weight of a zone. Its city can be changed only while it has no servers.',
    'zone set sh1 --leader-weight 1',
  ],
  'zone remove': [
    'remove an empty zone',
    'Remove a zone. Its servers must have been removed first.',
    'zone remove sh2',
  ],
  'zone drain': [
    'move all leaders out of a zone',
    'Move all leaders out of a zone, so that its servers can be stopped for maintenance.',
    'zone drain hz1',
  ],
  'zone restore': [
    'let a drained zone lead again',
    'End the drain of a zone. Once its servers have caught up, its leaders move back one at a time.',
    'zone restore hz1',
  ],
  unit: [
    'inspect and move units (shards)',
    'A unit is a shard of the books, with its own log and leader. A crossing is a transfer between accounts of different units.',
    'unit list',
  ],
  'unit list': [
    'list the units',
    'List each unit with its leader, the lag of its replicas, its load and its open crossings.',
    'unit list',
  ],
  'unit crossings': [
    'list unfinished transfers between units',
    'List the transfers between units that are not yet complete, oldest first.',
    'unit crossings --older-than 5s',
  ],
  'unit party': [
    'choose an id that puts a new customer in a unit',
    "Print a party whose accounts are stored in this unit. A party is the high 64 bits of a customer's account ids. The same customer number, from 1 to 2^48-1, always gives the same party. Without a number, the party is random.",
    'unit party 2 4711',
  ],
  'unit move': [
    'move a replica to another server',
    'Move one replica of a unit to another server. The unit keeps booking meanwhile.',
    'unit move 2 --from 1 --to 4',
  ],
  'unit place': [
    'limit a unit to certain zones',
    'Limit a unit to certain zones, and move the replicas that are elsewhere.',
    'unit place 2 --zones hz1,hz2,sh1',
    'unit place 2 --anywhere',
  ],
  'unit balance': [
    'distribute replicas and leaders evenly',
    'Show a plan that distributes replicas and leaders evenly over the servers. Nothing moves without --apply.',
    'unit balance',
    'unit balance --apply',
  ],
  'unit keepers': [
    'choose the servers that hold every unit',
    'Choose the keepers (full replicas): none, one or two servers that hold every unit. After a disaster, a keeper can be promoted to a new cluster.',
    'unit keepers 5',
    'unit keepers none',
  ],
  survive: [
    'choose to survive the loss of a zone or a city',
    "Show or set the loss that every commit must survive. With 'zone' a commit needs servers in two zones. With 'city' it needs servers in two cities, which adds their round trip to every transfer. With 'city --arbiter', either of two cities can continue without the other. Repeat --arbiter each time you set the rule: without it, an existing arbiter is dropped.",
    'survive',
    'survive city',
    'survive city --arbiter s3://bank-arbiter/retail',
  ],
  completion: [
    'print a completion script for your shell',
    'Print a script with which your shell completes commands, options and the names of drills.',
    'completion bash',
  ],
};
