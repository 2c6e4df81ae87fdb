/** The commands and flags that users know from other tools, and what `mpreg` has instead. */

/** Words that mean the same as a subcommand. A guess leads to the first word of its group that the command has. */
export const SAME_SUBCOMMANDS: readonly (readonly string[])[] = [
  "remove delete unset revoke withdraw rm del deregister unregister destroy drop",
  "list status ls ps all",
  "show get describe inspect info read view",
  "put set write update edit change",
  "add create grant issue new register generate",
  "drain pause disable cordon",
  "undrain resume enable uncordon",
  "stop withdraw abort cancel rollback",
  "watch follow tail",
  "test check send",
].map((group) => group.split(" "));

/** A guess leads to the command's flags in the first group that has both. */
export const SAME_FLAGS: readonly (readonly string[])[] = [
  "--endpoint --address --addr --ip --host --port --origin --upstream --backend --target --uri",
  "--url --edge --address --addr --endpoint",
  "--id --service --subject --name",
  "--id --cluster --cluster-id",
  "--service --app -s",
  "--namespace --ns -n",
  "--file --config --topology -f -c",
  "--yes --force --confirm --non-interactive -y -f",
  "--check --health --healthcheck --health-check --health-path --check-path --probe --path",
  "--health-interval --every --interval --check-interval",
  "--place --from --location --city --near",
  "--json --output --format -o",
  "--to --service-version --version",
  "--detach --background --daemon -d",
  "--expires --ttl --lifetime",
  "--since --last",
  "--dry-run --preview --plan",
].map((group) => group.split(" "));

const ADD_COPY = "To add a copy of a service, run mpreg register.";
const REMOVE_COPY = "To remove a copy of a service, run mpreg clusters remove ID.";
const LISTS = "mpreg clusters lists the copies of your services, and mpreg state list the keys.";
const HEALTH = "mpreg status shows the health of everything, and mpreg clusters that of each copy.";
const EXPIRY = "A key ends with its lease. Get one with mpreg leases grant, and give its id to --lease.";
const FLAG =
  "A flag is a key. Set it with mpreg state put NAMESPACE/flags/NAME true, and read it with mpreg state get.";

/** The answers to guessed commands, by the words that precede the guess. These come before `SAME_SUBCOMMANDS`. */
export const POINTERS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  mpreg: {
    "deregister unregister": REMOVE_COPY,
    "remove rm delete del": `${REMOVE_COPY} To delete a key, run mpreg state delete KEY.`,
    "add create new": `${ADD_COPY} To begin a project, run mpreg init --worker.`,
    "list ls ps": LISTS,
    "show describe inspect info": "Run mpreg clusters show ID, mpreg services show NAME or mpreg status.",
    "get read": `To read a key, run mpreg state get KEY. ${LISTS}`,
    "kv key keys": "Run mpreg state get KEY, mpreg state put KEY VALUE or mpreg state list.",
    "set put write": "To write a key, run mpreg state put KEY VALUE. mpreg config set changes a setting.",
    "flag flags": FLAG,
    "health check doctor ping": HEALTH,
    "login logout auth whoami":
      "Commands in the project's folder sign their own tokens. For Cloudflare, run npx wrangler login.",
    "up run dev serve":
      "mpreg start runs a federation on this machine. mpreg init --worker prints the wrangler dev line.",
    down: "mpreg stop stops the federation on this machine. To take a copy out of service, run mpreg clusters drain ID.",
    restart: "For the federation on this machine, run mpreg stop and then mpreg start.",
    "alert alerts notify":
      "mpreg incidents lists the alerts. Add receivers under notifications in a file, then run mpreg apply FILE and mpreg notifications test.",
    "disable pause cordon": "To take a copy out of service, run mpreg clusters drain ID.",
    "enable resume uncordon": "To put a copy back into service, run mpreg clusters undrain ID.",
    "undeploy teardown uninstall": "To remove a deployment with its data, run mpreg destroy.",
    "update upgrade publish": "mpreg deploy updates a deployment. To change a copy, run mpreg register again.",
    "setup install": "To begin a project, run mpreg init --worker --namespace NAME.",
    "dashboard ui open": "mpreg console --open opens the web console.",
    "metrics stats top": "mpreg traffic shows requests, errors and latency.",
    "namespace namespaces":
      "A namespace exists once it is used. commands.namespace in mpreg-federation.yaml names the folder's.",
    "import load": "mpreg apply loads a sites file, and mpreg restore a backup.",
    unlock: "A lock ends with its command. To end it earlier, run mpreg leases revoke LEASE.",
    promote: "Run mpreg services promote SERVICE CLUSTER.",
    readmit: "Run mpreg services readmit SERVICE CLUSTER.",
    revoke: "Run mpreg token revoke.",
    validate: "Run mpreg validate-config FILE.",
    tail: "Run mpreg logs --follow.",
    version: "Run mpreg --version.",
  },
  "mpreg clusters": {
    "add create new register": ADD_COPY,
    "update edit set": "To change a copy, run mpreg register again with its id and all its flags.",
    stop: "To take a copy out of service, run mpreg clusters drain ID.",
    start: "To put a copy back into service, run mpreg clusters undrain ID.",
  },
  "mpreg services": {
    "add create new register": `A service exists once a copy offers it. ${ADD_COPY}`,
    "remove rm delete deregister unregister": `A service ends with its last copy. ${REMOVE_COPY}`,
    "drain disable stop": "Drain each copy with mpreg clusters drain ID.",
  },
  "mpreg hubs": { "drain undrain": "mpreg drain and mpreg undrain take a hub." },
  "mpreg regions": { "drain undrain": "mpreg drain and mpreg undrain take a region." },
  "mpreg maintenance": {
    "enable start":
      "mpreg maintenance on HOST shows a site's maintenance page. For one copy, run mpreg clusters maintenance.",
    "disable stop end": "mpreg maintenance off HOST serves the site again.",
  },
  "mpreg canary": { "add create new": "Run mpreg canary start SERVICE --to VERSION." },
  "mpreg token": { "list ls": "Issued tokens are not stored. mpreg token revocations lists the revoked ones." },
  "mpreg state": { "flag flags": FLAG },
  "mpreg config": { "list ls": "mpreg config get lists all settings." },
  "mpreg notifications": {
    "add create set remove rm delete": "Edit the receivers under notifications in your file, and run mpreg apply FILE.",
  },
  "mpreg sites": { "add create remove rm delete": "Edit your sites file, and run mpreg apply." },
};

/** The flags that stand for an argument, by the argument's name. */
export const ARGUMENT_FLAGS: Readonly<Record<string, readonly string[]>> = {
  file: ["-f", "--config", "-c"],
  topology: ["--file", "-f", "--config", "-c"],
  address: ["--port", "-p", "--endpoint"],
};

/** The answers to a name behind a command that always concerns the whole federation. */
export const MISSING_ARGUMENTS: Readonly<Record<string, string>> = {
  "mpreg status":
    "It shows the whole federation. For one part, run mpreg services show NAME or mpreg clusters show ID.",
  "mpreg stop":
    "It stops the whole federation on this machine. For a copy of a service, run mpreg clusters drain ID. For a region or a hub, run mpreg shutdown NAME.",
  "mpreg start":
    "It starts a whole federation, whose file follows --topology. To put a copy back into service, run mpreg clusters undrain ID.",
};

/** The answers to guessed flags that have no counterpart, by command and flag. */
export const MISSING_FLAGS: Readonly<Record<string, string>> = {
  "state --namespace": "A key begins with its namespace, as in shop/flags/closed.",
  "state --ttl": EXPIRY,
  "state --expires": EXPIRY,
  "lock --namespace": "A lock's name begins with its namespace, as in shop/locks/migration.",
  "apply --namespace": "The key namespace in the file names the namespace.",
  "clusters --namespace": "A cluster's id is unique among all namespaces, so leave the flag out.",
  "services --namespace": "This command shows all namespaces. mpreg clusters --namespace lists the copies of one.",
  "register --version": "The version is part of the service, as in --service checkout@2.5.0.",
  "register --capacity": "The capacity is part of the service, as in --service checkout@2.5.0:500.",
};
