/** The images of MinIO, RustFS, S3Mock and LocalStack, and of their clients. */
import { posix } from "node:path";
import {
  type Container,
  type Image,
  readFlags,
  type Reading,
  type ServerScript,
} from "../../image_settings/container.ts";
import { leniently } from "../../compose_file/compose_error.ts";
import { isFolder } from "../../compose_file/files.ts";
import { type FixedSetting, reportUnread } from "../../image_settings/fixed_settings.ts";
import { DEFAULT_KEY, RUSTFS_CONSOLE } from "./definition.ts";
import { HOOK_STAGES, isBucketFolder } from "./image_settings.ts";

/** These images let every page in. While anyone can know their credentials, only local pages get in here. */
const LOCAL_PAGES = ["localhost", "*.localhost", "127.0.0.1", "[::1]"]
  .flatMap((host) => [`http://${host}`, `https://${host}`])
  .flatMap((origin) => [origin, `${origin}:*`]);

function listOf(text: string | undefined): string[] {
  return text?.split(/[,;\s]+/).filter(Boolean) ?? [];
}

function portOf(address: string | undefined): number | undefined {
  const digits = /:(?<port>\d+)$/.exec(address ?? "")?.groups?.["port"];
  return digits === undefined ? undefined : Number(digits);
}

/** Stops the start for the variables of a table, and leaves all others to be named as harmless. */
function checkVariables(container: Container, table: readonly FixedSetting[]): void {
  for (const { names } of table) {
    for (const name of container.variableNames(names)) {
      const value = container.variable(name);
      if (value !== undefined) reportUnread(container, table, [name, value]);
    }
  }
}

const MINIO_PORT = 9_000;
const MINIO_CONSOLE_PORT = 9_001;
const MIN_USER_LENGTH = 3;
const MIN_PASSWORD_LENGTH = 8;
const BITNAMI_LOGIN = ["minio", "miniosecret"] as const;
const CERTIFICATE_FOLDERS = ["/root/.minio/certs", "/certs"];
const MINIO_FLAG_WITH_VALUE = /^(?:--?(?:(?:console-)?address|(?:certs|config)-dir)|-[SC])$/;

const OFF = /^(?:off|no|false|0)$/i;
const MINIO_VARIABLES: readonly FixedSetting[] = [
  { names: /^MINIO_(?:NOTIFY|AUDIT|LAMBDA)_\w*ENABLE(?:_|$)/, value: OFF },
  { names: /^MINIO_(?:KMS_AUTO_ENCRYPTION|DISTRIBUTED_MODE_ENABLED)$/, value: OFF },
  { names: /^MINIO_(?:IDENTITY|POLICY|ETCD)_|^MINIO_CONFIG_ENV_FILE$/ },
  { names: /^MINIO_SCHEME$/, value: /^http$/ },
  { names: /^MINIO_API_ROOT_ACCESS$/, value: /^on$/ },
  { names: /^MINIO_KMS_/, note: "it has no server-side encryption, and refuses requests for that" },
];

/** Returns the words of MinIO's command that are not flags: `server`, and then its folders. */
function minioOperands({ args }: Container): string[] {
  return args.filter((word, index) =>
    !word.startsWith("-") && !MINIO_FLAG_WITH_VALUE.test(args[index - 1] ?? "")
  );
}

/** Returns the first folder of a range such as `/data{1...4}`. */
function firstDriveOf(folder: string): string {
  return folder.replace(/\{(\d+)\.{2,3}\d+\}/, "$1");
}

function minioFolders(container: Container): string[] {
  const [, folder = container.variable("MINIO_VOLUMES", "MINIO_DATA_DIR")] = minioOperands(
    container,
  );
  if (folder !== undefined) return [firstDriveOf(folder)];
  return container.isBitnami ? ["/bitnami/minio/data", "/data"] : ["/data"];
}

/** A folder that only leads to deeper mounts has no path on this machine. */
function isFile({ mounts }: Container, path: string): boolean {
  const found = leniently(() => mounts.find(path));
  return found !== undefined && !isFolder(found);
}

function hasFiles({ mounts }: Container, folder: string): boolean {
  try {
    return mounts.namesIn(folder).some((name) => !name.startsWith("."));
  } catch {
    // Docker may have made it, for root alone.
    return false;
  }
}

/** Returns the buckets that the command and the mounts make. The server finds those of other folders. */
function bucketsFromFolders(container: Container, data: string): string[] {
  const mounted = container.mounts.namesIn(data).map((name) => posix.join(data, name))
    .filter((path) => !isFile(container, path));
  if (container.madeFolders.some((path) => path.includes("/.minio.sys/buckets"))) {
    container.notes.add(
      'the policies that it writes to .minio.sys have no effect; use "mc anonymous"',
    );
  }
  const filled = mounted.find((path) =>
    isBucketFolder(posix.basename(path)) && hasFiles(container, path)
  );
  if (filled !== undefined) container.notes.add(`the files in ${filled} do not become objects`);

  return [...container.madeFolders, ...container.mounts.folders(), ...mounted]
    .map((path) => posix.relative(data, path).split("/")[0]!)
    .filter(isBucketFolder);
}

function readMinioLogin(container: Container): { accessKey: string; secretKey: string } {
  const [user, password] = container.isBitnami ? BITNAMI_LOGIN : [DEFAULT_KEY, DEFAULT_KEY];
  const userNames = ["MINIO_ROOT_USER", "MINIO_ACCESS_KEY"];
  const passwordNames = ["MINIO_ROOT_PASSWORD", "MINIO_SECRET_KEY"];
  const accessKey = container.needed(...userNames) ?? user;
  const secretKey = container.needed(...passwordNames) ?? password;

  if (accessKey.length < MIN_USER_LENGTH) {
    container.fail(`MinIO needs a user of at least ${MIN_USER_LENGTH} characters`, ...userNames);
  }
  if (secretKey.length < MIN_PASSWORD_LENGTH) {
    const reason = `MinIO needs a password of at least ${MIN_PASSWORD_LENGTH} characters`;
    container.fail(reason, ...passwordNames);
  }
  return { accessKey, secretKey };
}

function checkMinioCommand(container: Container): void {
  const [command = "server", ...folders] = minioOperands(container);
  if (command !== "server") container.refuse(`minio ${command}`);
  if (folders.some((folder) => folder.includes("://"))) container.refuse("a cluster of MinIO");

  for (const [flag] of readFlags(container.args)) {
    if (/^--?(?:ftp|sftp|config)$/.test(flag)) container.refuse(flag);
    if (flag.startsWith("-") && !flag.endsWith("address")) container.ignore(flag);
  }
  const chosen = container.flag(/^(?:--?certs-dir|-S)$/);
  for (const folder of chosen === undefined ? CERTIFICATE_FOLDERS : [container.resolve(chosen)]) {
    if (container.mounts.namesIn(folder).includes("public.crt")) {
      container.refuse(`TLS, with the certificate in ${folder},`);
    }
  }
}

function readMinio(container: Container): Reading {
  checkMinioCommand(container);
  checkVariables(container, MINIO_VARIABLES);
  const login = readMinioLogin(container);

  const port = portOf(container.flag(/^--?address$/) ?? container.variable("MINIO_ADDRESS")) ??
    container.integer("MINIO_API_PORT_NUMBER") ?? MINIO_PORT;
  const consoleAddress = container.flag(/^--?console-address$/) ??
    container.variable("MINIO_CONSOLE_ADDRESS");
  const consolePort = portOf(consoleAddress) ?? container.integer("MINIO_CONSOLE_PORT_NUMBER") ??
    MINIO_CONSOLE_PORT;

  const folders = minioFolders(container).map((path) => container.resolve(path));
  const bucketFolder = folders.find((path) => container.mounts.has(path)) ?? folders[0]!;
  const named = container.isBitnami ? listOf(container.variable("MINIO_DEFAULT_BUCKETS")) : [];
  const origins = container.variable("MINIO_API_CORS_ALLOW_ORIGIN");
  const isGuessable = [DEFAULT_KEY, BITNAMI_LOGIN[1]].includes(login.secretKey);
  if (isGuessable && !origins) {
    container.notes.add(
      "its password is well known, so only web pages on localhost may call it; " +
        "for others, set MINIO_ROOT_PASSWORD or MINIO_API_CORS_ALLOW_ORIGIN",
    );
  }
  const printsHelp = container.repository === "minio/minio" && container.args.length === 0 &&
    container.tag !== "edge-cicd";
  return {
    port,
    idlePorts: consolePort === port ? {} : { [consolePort]: "MinIO's console" },
    pathSettings: { bucketFolder },
    ...printsHelp && { reasonToSkip: "has no command, such as: server /data" },
    settings: {
      ...login,
      buckets: [...new Set([...named, ...bucketsFromFolders(container, bucketFolder)])],
      region: container.variable("MINIO_SITE_REGION", "MINIO_REGION", "MINIO_REGION_NAME"),
      hostnames: container.hostnames(),
      domains: listOf(container.variable("MINIO_DOMAIN")),
      allowedOrigins: origins ? listOf(origins) : isGuessable ? LOCAL_PAGES : ["*"],
      flavor: "minio",
    },
  };
}

const MINIO: Image = {
  names:
    /^(?:minio|pgsty|chainguard|lazybit|bitnami(?:legacy)?)\/minio$|^fclairamb\/minio-github-actions$/,
  describe: ({ repository }) => ({
    ports: repository.startsWith("bitnami") ? [MINIO_PORT, MINIO_CONSOLE_PORT] : [MINIO_PORT],
  }),
  programs: /^(?:minio|run\.sh)$/,
  firstArgument: /^(?:server|gateway)$/,
  dataPaths: minioFolders,
  variables: /^MINIO_/,
  read: readMinio,
};

const RUSTFS_KEY = "rustfsadmin";
const RUSTFS_FLAG =
  /^--(?:(?:console-)?address|(?:access|secret)-key|server-domains|region|tls-path)$/;
const RUSTFS_VARIABLES: readonly FixedSetting[] = [
  { names: /^RUSTFS_(?:NOTIFY|AUDIT|KMS|S?FTPS?)_\w*ENABLE(?:_|$)/, value: OFF },
  { names: /^RUSTFS_(?:IDENTITY|POLICY)_/ },
];

function rustFsVolumes(container: Container): string[] {
  const { args } = container;
  const given = args.filter((word, index) =>
    /^[^-]*\//.test(word) && !RUSTFS_FLAG.test(args[index - 1] ?? "")
  );
  const volumes = given.length > 0
    ? given
    : listOf(container.variable("RUSTFS_VOLUMES") ?? "/data");
  return volumes.map(firstDriveOf);
}

/** See https://docs.rustfs.com/reference/cli: each flag has a variable, and wins over that. */
function readRustFs(container: Container): Reading {
  const setting = (name: string) =>
    container.flag(new RegExp(`^--${name}$`)) ??
      container.needed(`RUSTFS_${name.toUpperCase().replaceAll("-", "_")}`);
  checkVariables(container, RUSTFS_VARIABLES);
  for (const [flag] of readFlags(container.args)) {
    if (/^--(?:kms-|.*-key-file$)/.test(flag)) container.refuse(flag);
    if (flag.startsWith("-") && !RUSTFS_FLAG.test(flag)) container.ignore(flag);
  }
  const volumes = rustFsVolumes(container);
  if (volumes.some((volume) => volume.includes("://"))) container.refuse("a cluster of RustFS");
  const certificates = setting("tls-path");
  if (certificates && container.mounts.filesIn(container.resolve(certificates)).length > 0) {
    container.refuse(`TLS, with the certificate in ${certificates},`);
  }

  const port = portOf(setting("address")) ?? MINIO_PORT;
  const consolePort = portOf(setting("console-address")) ?? MINIO_CONSOLE_PORT;
  const bucketFolder = container.resolve(volumes[0]!);
  const domains = listOf(setting("server-domains")).map((name) => name.replace(/:\d+$/, ""));
  return {
    port,
    idlePorts: consolePort === port ? {} : { [consolePort]: RUSTFS_CONSOLE },
    pathSettings: { bucketFolder },
    settings: {
      isRustFs: true,
      flavor: "rustfs",
      accessKey: setting("access-key") ?? RUSTFS_KEY,
      secretKey: setting("secret-key") ?? RUSTFS_KEY,
      buckets: [...new Set(bucketsFromFolders(container, bucketFolder))],
      region: setting("region"),
      hostnames: container.hostnames(),
      domains: [container.name, ...domains],
      allowedOrigins: listOf(container.variable("RUSTFS_CORS_ALLOWED_ORIGINS")),
    },
  };
}

const RUSTFS: Image = {
  names: /^rustfs\/rustfs$/,
  // A setting that we lack then leaves it to Docker, and does not stop the other services.
  isLookalike: true,
  describe: () => ({ ports: [MINIO_PORT, MINIO_CONSOLE_PORT] }),
  programs: /^rustfs$/,
  firstArgument: /^(?:server$|\/(?!.*(?:\bbin\/|\.sh$)))/,
  dataPaths: rustFsVolumes,
  variables: /^RUSTFS_/,
  read: readRustFs,
};

const S3MOCK_PORT = 9_090;
const S3MOCK_TLS_PORT = 9_191;
/** Testcontainers' module for Node.js publishes this one for HTTPS. */
const MODULE_TLS_PORT = 3_903;

/** Reads a setting of S3Mock by its names in versions 4, 3 and 2. */
function s3MockSetting(container: Container, name: string, oldName: string): string | undefined {
  const prefix = "COM_ADOBE_TESTING_S3MOCK";
  return container.variable(`${prefix}_STORE_${name}`, `${prefix}_DOMAIN_${name}`, oldName);
}

const S3MOCK: Image = {
  names: /^adobe\/s3mock$/,
  describe: () => ({ ports: [S3MOCK_PORT, S3MOCK_TLS_PORT] }),
  programs: /^java$/,
  dataPaths: (container) => [s3MockSetting(container, "ROOT", "root") ?? "/s3mockroot"],
  variables: /^COM_ADOBE_|^(?:initialBuckets|validKmsKeys|retainFilesOnExit|root)$/,
  read(container) {
    if (s3MockSetting(container, "VALID_KMS_KEYS", "validKmsKeys") !== undefined) {
      container.notes.add("it has no server-side encryption, and refuses requests for that");
    }
    return {
      port: container.integer("COM_ADOBE_TESTING_S3MOCK_HTTP_PORT", "HTTP_PORT") ?? S3MOCK_PORT,
      idlePorts: { [S3MOCK_TLS_PORT]: "S3Mock's HTTPS", [MODULE_TLS_PORT]: "S3Mock's HTTPS" },
      settings: {
        anyCredentials: true,
        buckets: listOf(s3MockSetting(container, "INITIAL_BUCKETS", "initialBuckets")),
        region: s3MockSetting(container, "REGION", "COM_ADOBE_TESTING_S3MOCK_REGION"),
        hostnames: container.hostnames(),
        allowedOrigins: LOCAL_PAGES,
        flavor: "s3mock",
      },
    };
  },
};

const LOCALSTACK_PORT = 4_566;
/** Before version 2, the hooks of the stage `READY` were here. */
const OLD_HOOK_FOLDER = "/docker-entrypoint-initaws.d";
const HOOK_STATE_FILE = "/.groundwork/hooks.json";
const MAX_HOOK_DEPTH = 8;
const LOCALSTACK_VARIABLES: readonly FixedSetting[] = [
  { names: /^(?:ENFORCE_IAM|USE_SSL)$/, value: OFF },
  { names: /^S3_SKIP_SIGNATURE_VALIDATION$/, value: /^(?:1|true)$/i },
];

/** Returns the scripts of a folder in their order, and then those of the folders in it. */
function hookFilesIn(container: Container, folder: string, depth = 0): string[] {
  const { mounts } = container;
  const paths = mounts.namesIn(folder).filter((name) => !name.startsWith(".")).sort()
    .map((name) => posix.join(folder, name));
  // Only the mount of a script must have its source: Docker makes an empty folder of any other.
  const scripts = paths.filter((path) => /\.(?:sh|py|tf)$/.test(path) && mounts.find(path));
  const folders = paths.filter((path) => !isFile(container, path) && depth < MAX_HOOK_DEPTH);
  return [
    ...scripts.filter((path) => isFile(container, path)),
    ...folders.flatMap((path) => hookFilesIn(container, path, depth + 1)),
  ];
}

/** A hook in Python or Terraform fails for want of that program, and so is reported like any other. */
function commandOfHook(container: Container, path: string): string[] {
  if (!path.endsWith(".sh")) return [path.endsWith(".py") ? "python" : "terraform", path];
  const text = container.read(path);
  // Git on Windows checks scripts out with CRLF.
  return text.includes("\r\n") ? ["bash", "-c", text.replaceAll("\r\n", "\n"), path] : [path];
}

function readHooks(container: Container): ServerScript[] {
  return HOOK_STAGES.flatMap((stage) => {
    const folders = [
      `/etc/localstack/init/${stage.toLowerCase()}.d`,
      ...stage === "READY" ? [OLD_HOOK_FOLDER] : [],
    ];
    return folders.flatMap((folder) => hookFilesIn(container, folder)).map((path) => ({
      command: commandOfHook(container, path),
      serverCalls: [],
      hook: { stage, name: posix.basename(path) },
    }));
  });
}

function readLocalStack(container: Container): Reading {
  const services = listOf(container.variable("SERVICES", "LOCALSTACK_SERVICES"));
  const own = services.filter((name) => /^s3(?::\d+)?$/i.test(name));
  const others = services.filter((name) => !own.includes(name)).join(", ");
  const isOpenEnded = services.length === 0 && !/^s3-|-s3$/.test(container.tag);
  const readChecked = (): Reading => {
    checkVariables(container, LOCALSTACK_VARIABLES);
    return readLocalStackS3(container, own);
  };
  if (others === "" && !isOpenEnded) return readChecked();

  // Its project may need any of LocalStack's services, and then runs it with Docker.
  container.notes.add(isOpenEnded ? "it has only S3" : `it has only S3, and lacks ${others}`);
  const reading = isOpenEnded || own.length > 0 ? leniently(readChecked) : undefined;
  const startsForBuckets = reading !== undefined;
  if (isOpenEnded) {
    return {
      ...reading ?? readLocalStackS3(container, own),
      reasonToSkip: "runs here only with SERVICES=s3",
      startsAlone: true,
      startsForBuckets,
    };
  }
  const hooks = leniently(() => readHooks(container)) ?? [];
  return {
    ...reading ?? { port: LOCALSTACK_PORT, settings: {}, hooks },
    reasonToSkip: `no server for LocalStack's ${others}`,
    startsForBuckets,
  };
}

/** @param services The entries of `SERVICES` for S3, which may have ports. */
function readLocalStackS3(container: Container, services: readonly string[]): Reading {
  const host = container.variable("LOCALSTACK_HOST", "HOSTNAME_EXTERNAL")?.replace(/:\d+$/, "");
  const names = [...container.hostnames(), host ?? []].flat();
  return {
    port: portOf(container.variable("GATEWAY_LISTEN")) ?? container.integer("EDGE_PORT") ??
      LOCALSTACK_PORT,
    twinPorts: services.flatMap((name) => portOf(name) ?? []),
    hooks: readHooks(container),
    pathSettings: { hookStateFile: HOOK_STATE_FILE },
    settings: {
      anyCredentials: true,
      region: container.variable("AWS_DEFAULT_REGION", "DEFAULT_REGION"),
      flavor: "localstack",
      domains: names.flatMap((name) => [name, `s3.${name}`]),
      allowedOrigins: listOf(container.variable("EXTRA_CORS_ALLOWED_ORIGINS")),
    },
  };
}

const LOCALSTACK: Image = {
  names: /^localstack\/localstack$/,
  describe: () => ({ ports: [LOCALSTACK_PORT] }),
  programs: /^localstack(?:-supervisor)?$/,
  dataPaths: () => ["/var/lib/localstack", "/tmp/localstack"],
  variables: /^(?:LOCALSTACK_|S3_|SERVICES$)/,
  read: readLocalStack,
};

/** Returns images that have only a client, for set-up containers. */
function clientImage(client: string, names: RegExp, workingDir = "/"): Image {
  return {
    names,
    client,
    describe: () => ({ ports: [], workingDir }),
    programs: /^$/,
    dataPaths: () => [],
    variables: /^$/,
    read: (container) => container.fail(`${client} is not a server`),
  };
}

export const IMAGES: readonly Image[] = [
  MINIO,
  RUSTFS,
  S3MOCK,
  LOCALSTACK,
  clientImage("mc", /^(?:minio|pgsty)\/mc$|^(?:chainguard|bitnami(?:legacy)?)\/minio-client$/),
  clientImage("aws", /^(?:amazon|aws-cli|bitnami(?:legacy)?)\/aws-cli$/, "/aws"),
];
