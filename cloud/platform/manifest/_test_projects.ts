/** Compose projects for tests: each has its files by name, and `ENV` as its environment. */
import { dirname, join } from "@std/path";

export type Tree = Readonly<Record<string, string | Uint8Array>>;

export function writeTree(folder: string, tree: Tree): void {
  for (const [name, content] of Object.entries(tree)) {
    Deno.mkdirSync(dirname(join(folder, name)), { recursive: true });
    const bytes = typeof content === "string" ? new TextEncoder().encode(content) : content;
    Deno.writeFileSync(join(folder, name), bytes);
  }
}

export const ENV = { TAG: "1.2", EMPTY: "", COUNT: "3", TOKEN: "s3cret $x", USER_NAME: "Zoë 🌱" };

/** A project of one service, `web`, with these lines beside its image. */
export function web(lines: string, rest = ""): { "compose.yaml": string } {
  const indented = lines.replace(/^\n/, "").replace(/^(?=.)/gm, "    ");
  return { "compose.yaml": `services:\n  web:\n    image: shop\n${indented}\n${rest}` };
}

const DOCKERFILE = "FROM scratch\n";

export const PROJECTS: Readonly<Record<string, Tree>> = {
  "an image alone": web(""),
  "a shop with a database and a worker": {
    "compose.yaml": `name: shop
services:
  web:
    build: .
    ports: ["8000:3000"]
    environment:
      DATABASE_URL: postgres://shop@db/shop
    depends_on:
      db: { condition: service_healthy }
    deploy: { replicas: 3 }
  mailer:
    build: .
    command: node mailer.js
    depends_on: [db, web]
  db:
    image: postgres:15
    expose: [5432]
    volumes: ["db_data:/var/lib/postgresql/data"]
    healthcheck: { test: pg_isready -U shop, interval: 5s }
volumes:
  db_data:
`,
    "Dockerfile": DOCKERFILE,
  },
  "the long form of build": {
    "compose.yaml": `services:
  web:
    image: shop:dev
    build:
      context: ./my app
      dockerfile: docker/release.Dockerfile
      target: final
      args: { VERSION: 2, TAG: , ABSENT: , FLAG: true }
  api:
    build: { args: [TAG, ABSENT, "A=b=c"] }
`,
    "my app/docker/release.Dockerfile": DOCKERFILE,
    "Dockerfile": DOCKERFILE,
  },
  "commands as strings": web(String.raw`
command: serve 'a b' "c \"d\"" e\ f '' --x="1 2"'3' $$HOME 'a\b' "a;b" a#b
entrypoint: >
  /bin/tini
  --`),
  "commands as lists and blocks": web(`
entrypoint: []
command:
  - sh
  - -c
  - |
    echo "$$(date)" && sleep 1
    \texec serve --tag \${TAG}`),
  "environment as a mapping": web(`
environment:
  TEXT: "a: b # c"
  NUMBERS: 1.25
  OCTAL: 010
  HEX: 0x1f
  BOOLEAN: True
  WORD: yes
  TIME: 22:22
  BLANK: ""
  TAG:
  ABSENT: ~
  dotted.name: 1`),
  "environment as a list": web(`
environment: [A=1, B=, "C=a=b c", USER_NAME, ABSENT, 'D="quoted"', A=2, "N_\${COUNT}=x"]`),
  "interpolation": web(`
environment:
  PLAIN: $TAG/\${TAG}x/$ABSENT/$TOKEN
  DEFAULTS: \${ABSENT:-a}|\${EMPTY:-b}|\${ABSENT-c}|\${EMPTY-d}|\${TAG:-e}
  OTHERS: \${TAG:+a}|\${EMPTY:+b}|\${EMPTY+c}|\${ABSENT+d}
  REQUIRED: \${TAG:?no}|\${EMPTY?no}
  NESTED: \${ABSENT:-\${EMPTY:-$TAG}}|\${ABSENT:-{x}}|\${ABSENT:-a:-b}
  DOLLARS: $$TAG $\${TAG} $$$TAG $ $1 a$`),
  "interpolation of numbers and names": {
    "compose.yaml": `services:
  web:
    image: registry.example.com:5000/team/shop:\${TAG}
    ports: ["\${PORT:-8000}:80", { target: "8\${COUNT}", published: "90\${COUNT}" }]
    deploy:
      replicas: \${COUNT}
      resources: { limits: { cpus: "0.\${COUNT}", memory: "\${COUNT}00M" } }
`,
  },
  "a .env file": {
    ...web(`environment: [A, B, C, D, E, F, G, H, I, J, K, TAG]`),
    ".env": String.raw`# Comment
A=1 # comment
B="x\ny $A \$A \\ \" \q" # comment
C='$A \n \' #'

export D = two  words
E: colon
F=a#b
G=$TAG-$$-\n
H
I="two
lines"
J=
K={"a": [1]}
TAG=loses
`,
  },
  "env files": {
    ...web(`
env_file: [one.env, { path: config/two.env }, { path: absent.env, required: false }]
environment: { C: wins, D: }`),
    "one.env": "A=1\nB=1\nC=1\nD=1\nTAG\nABSENT\n",
    "config/two.env": "B=2\nE=${A}${B}${COUNT}${FROM_DOT_ENV}",
    ".env": "FROM_DOT_ENV=x",
  },
  "short ports": web(`
ports: [3000, "8000:80", 2222:22, "127.0.0.1:9000:90/tcp", "[::1]:9001:91", 7000-7002:70-72, 60-61]`),
  "long ports, and expose": web(`
ports:
  - { target: 80, published: 8000, protocol: tcp, mode: ingress }
  - { target: 80, published: "8001", host_ip: 127.0.0.1 }
  - target: 81
expose: [80, "9100", 9200-9201, 9300/tcp]`),
  "health checks": {
    "compose.yaml": `services:
  exec:
    image: a
    healthcheck:
      test: [CMD, curl, -f, "http://localhost/$$X"]
      interval: 1m30s
      timeout: 1.5s
      retries: 5
      start_period: 500ms
  shell: { image: a, healthcheck: { test: [CMD-SHELL, "check || exit 1"] } }
  none: { image: a, healthcheck: { test: [NONE] } }
  disabled: { image: a, healthcheck: { disable: true } }
`,
  },
  "volumes": web(
    `
volumes:
  - data:/data/
  - assets:/assets:ro
  - { type: volume, source: cache, target: /cache, read_only: true }`,
    "volumes: { data: , assets: { driver: local }, cache: { name: shared-cache }, unused: {} }",
  ),
  "secrets": {
    ...web(
      `
secrets:
  - key
  - { source: token, target: api_token }
  - { source: config, target: /etc/shop/config.json }`,
      `secrets:
  key: { file: ./secrets/key.txt }
  config: { file: config.json }
  token: { environment: TOKEN }`,
    ),
    "secrets/key.txt": "line\n",
    "config.json": "{}",
  },
  "restart policies": {
    "docker-compose.yml": `version: "3.8"
services:
  a: { image: a, restart: "no" }
  b: { image: a, restart: no }
  c: { image: a, restart: on-failure, stop_grace_period: 1m }
  d: { image: a, restart: unless-stopped }
  e: { image: a, restart: always, deploy: { restart_policy: { condition: none } } }
`,
  },
  "deploy": web(`
deploy:
  mode: replicated
  replicas: 0
  update_config: { parallelism: 1, order: start-first, failure_action: rollback }
  resources:
    limits: { cpus: 1.5, memory: 1.5gb }
    reservations: { cpus: "0.25", memory: 128m }
  placement:
    constraints: [node.labels.disk == ssd, node.hostname!=node-2]`),
  "anchors and merges": {
    "compose.yml": `x-env: &env { REGION: eu, LEVEL: info }
x-limits: &limits
  deploy: { resources: { limits: { memory: "268435456" } } }
  restart: "no"
x-base: &base
  image: shop:\${TAG}
  restart: always
  environment: *env
services:
  web: &web
    <<: [*base, *limits]
    expose: &ports [80]
    environment:
      LEVEL: debug
      <<: *env
  admin:
    <<: *web
    image: admin
    ports: *ports
`,
  },
  "JSON": {
    "compose.yaml": JSON.stringify(
      { services: { web: { image: "shop", command: ["a", "é"], ports: ["80:80"] } } },
      null,
      2,
    ),
  },
  "a byte order mark and CRLF": {
    "compose.yaml": `\ufeff---\n# Shop\n${web("environment: [A, B]")["compose.yaml"]}`
      .replaceAll("\n", "\r\n"),
    ".env": "\ufeffA=1\r\nB='2'\r\n",
  },
  "extensions": web(`
x-other-tool: { a: 1 }
x-platform: { domains: shop.example.com, before: migrate --all, autoscaling: { max: 4 } }
ports: [80]`),
};
