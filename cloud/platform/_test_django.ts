/** Runs only in the sandbox; see `django_e2e_test.ts`. The images are made of this machine's files. */
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { existsSync } from "node:fs";
import { dial } from "../../_internal/net/dial.ts";
import { setting } from "../../_internal/testing/settings.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { sleep } from "../../_internal/time.ts";
import { HttpClient } from "../../web/http_client/mod.ts";
import { makeRootfs, shell } from "../container/_test_sandbox.ts";
import { type Machine, OUTSIDE, SANDBOX, startCluster } from "./_test_machines.ts";
import type { StatusReport } from "./api.ts";
import { writeTree } from "./manifest/_test_projects.ts";

const UNPACKED = setting("GROUNDWORK_PACKAGES") ?? "";
const PROJECT = `${SANDBOX}/shop`;
const PYTHON_PACKAGES = [
  "django",
  "asgiref",
  "sqlparse",
  "pytz",
  "gunicorn",
  "pkg_resources",
  "psycopg2",
];
const IMAGES = {
  python: [
    "/usr/bin/python3",
    "/usr/lib/python3.11",
    "/usr/share/zoneinfo",
    ...PYTHON_PACKAGES.map((name) => `/usr/lib/python3/dist-packages/${name}`),
  ],
  postgres: ["/usr/lib/postgresql/15", "/usr/share/postgresql", "/usr/share/zoneinfo"],
  nginx: ["/usr/sbin/nginx"],
};

const FILES = {
  "compose.yaml": `
x-app: &app
  build: app
  environment: { DOMAIN: $DOMAIN }
  secrets: [password]
  user: app
  depends_on: { db: { condition: service_healthy } }
services:
  proxy:
    image: nginx
    command: nginx -c /etc/nginx.conf -e stderr
    stop_signal: SIGQUIT
    ports: ["$PORT:80"]
    volumes: ["./nginx.conf:/etc/nginx.conf:ro", "./static:/static:ro"]
    networks: [front]
    depends_on: [web]
  web:
    <<: *app
    command: python3 -m gunicorn -b :8000 shop:application
    healthcheck: { test: "wget -qO- --header 'Host: $DOMAIN' 127.0.0.1:8000/up", interval: 5s }
    networks: [front, back]
    deploy: { replicas: 2 }
    x-platform: { before: python3 -m django migrate }
  worker:
    <<: *app
    command: python3 worker.py
    networks: [back]
    depends_on: [web]
  db:
    build: db
    container_name: postgres
    hostname: database
    secrets: [password]
    volumes: [data:/data]
    networks: [back]
    stop_signal: SIGINT
    healthcheck: { test: pg_isready -h 127.0.0.1, interval: 5s }
networks: { front: , back: }
volumes: { data: }
secrets: { password: { environment: PASSWORD } }`,
  "prod.env": "DOMAIN=shop.example\nPORT=8001\nPASSWORD=one",
  "staging.env": "DOMAIN=staging.example\nPORT=8002\nPASSWORD=two",
  "static/site.css": "body {}",
  "nginx.conf": `daemon off; user app app; events {}
http {
  access_log off;
  server {
    location /static/ { root /; }
    location / { proxy_pass http://web:8000; proxy_set_header Host $host; }
  }
}`,
  "db/Dockerfile": `FROM postgres
ENV PATH=/usr/lib/postgresql/15/bin:/bin PGDATA=/data/15
RUN mkdir /data && chown app /data
COPY start /
USER app
EXPOSE 1234 5432
CMD ["sh", "/start"]`,
  "db/start": `if [ ! -d $PGDATA ]; then
  initdb -A scram-sha-256 --pwfile /run/secrets/password -E UTF8 --no-sync
  echo host all all all scram-sha-256 >> $PGDATA/pg_hba.conf
fi
exec postgres -h '*' -k /tmp`,
  "app/Dockerfile": `FROM python
ENV DJANGO_SETTINGS_MODULE=settings DB_URL=postgres://app@db/postgres
WORKDIR /app
COPY . .`,
  "app/version.py": "VERSION = 1",
  "app/settings.py": `import os, urllib.parse
url = urllib.parse.urlparse(os.environ["DB_URL"])
DEBUG = False
SECRET_KEY = "test"
TIME_ZONE = "UTC"
USE_I18N = False
ALLOWED_HOSTS = [os.environ["DOMAIN"]]
ROOT_URLCONF = "shop"
INSTALLED_APPS = ["django.contrib.sessions"]
MIDDLEWARE = ["django.middleware.security.SecurityMiddleware", "django.middleware.common.CommonMiddleware"]
SECURE_PROXY_SSL_HEADER = ("HTTP_X_FORWARDED_PROTO", "https")
SECURE_SSL_REDIRECT = True
SECURE_REDIRECT_EXEMPT = ["^up$"]
DATABASES = {"default": {
    "ENGINE": "django.db.backends.postgresql", "HOST": url.hostname, "USER": url.username, "NAME": url.path[1:],
    "PASSWORD": open("/run/secrets/password").read(),
}}`,
  "app/shop.py": `from django.core.wsgi import get_wsgi_application
application = get_wsgi_application()
from django.contrib.sessions.models import Session
from django.http import HttpResponse, JsonResponse
from django.urls import path
from version import VERSION

def orders(request):
    if request.method == "POST":
        Session.objects.create(session_key=request.body.decode(), session_data="new", expire_date="2100-01-01")
    return JsonResponse({
        "version": VERSION, "client": request.headers["x-forwarded-for"].split(",")[0],
        "orders": dict(Session.objects.values_list("session_key", "session_data")),
    })

urlpatterns = [path("", orders), path("up", lambda request: HttpResponse())]`,
  "app/worker.py": `import django, time
django.setup()
from django.contrib.sessions.models import Session
while True:
    Session.objects.filter(session_data="new").update(session_data="sent")
    time.sleep(0.5)`,
};

const onThisMachine = (path: string) => existsSync(UNPACKED + path) ? UNPACKED + path : path;

/** Imports BusyBox, some paths and the libraries that they need as an image. */
async function importImage(
  machine: Machine,
  name: string,
  paths: readonly string[],
): Promise<void> {
  const root = `${SANDBOX}/images/${name}`;
  await makeRootfs(root);
  for (const path of paths) {
    await shell(`mkdir -p $(dirname .${path}); cp -rH ${onThisMachine(path)} .${path}`, root);
  }
  await shell(
    `find usr \\( -name 'llvmjit*' -o -name bitcode -o -name man -o -name 'config-3*' -o -name '*.po' -o -name '*.mo' \\) -prune -exec rm -r {} +
    find usr -type f \\( -name '*.so' -o -path '*bin/*' \\) -exec ldd {} + 2>/dev/null | grep -o '/lib[^ ]*so[^ :]* ' | sort -u | xargs cp --parents -t .
    mkdir -p run var/lib/nginx; echo app:x:1000: > etc/group
    tar -cf ../${name}.tar .`,
    root,
  );
  await machine.containers("import", `${root}.tar`, name);
}

/** Starts the load balancer, which stands for one that has ended TLS. */
async function startBalancer(machines: readonly Machine[]): Promise<void> {
  const site = (domain: string, port: number) =>
    `upstream ${domain} { ${machines.map(({ host }) => `server ${host}:${port};`).join(" ")} }
    server { listen 80; server_name ${domain}; location / { proxy_pass http://${domain}; } }`;
  const folders = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
    .map((name) => `${name}_temp_path /run/${name};`).join(" ");
  Deno.writeTextFileSync(
    `${SANDBOX}/balancer.conf`,
    `pid /run/nginx.pid; events {}
    http {
      access_log off; ${folders} proxy_connect_timeout 2s;
      proxy_set_header Host $host; proxy_set_header X-Forwarded-For 203.0.113.7; proxy_set_header X-Forwarded-Proto https;
      ${site("shop.example", 8_001)} ${site("staging.example", 8_002)}
    }`,
  );
  await shell(
    `${
      onThisMachine("/usr/sbin/nginx")
    } -c ${SANDBOX}/balancer.conf -e /run/nginx.log >/dev/null 2>&1`,
  );
}

async function openPorts(hostname: string): Promise<number[]> {
  const open: number[] = [];
  const ports = Array.from({ length: 65_535 }, (_, index) => index + 1).values();
  await Promise.all(Array.from({ length: 64 }, async () => {
    for (const port of ports) {
      const connection = await Deno.connect({ hostname, port }).catch(() => undefined);
      connection?.close();
      if (connection) open.push(port);
    }
  }));
  return open.sort((a, b) => a - b);
}

Deno.test("Django", { sanitizeOps: false, sanitizeResources: false }, async (t) => {
  const step = async (name: string, run: () => Promise<unknown>) =>
    assert(await t.step(name, async () => void await run()));
  const machines = await startCluster(`--trusted-proxy=${OUTSIDE}`);
  const [first] = machines as [Machine];
  await using http = new HttpClient();
  const status = async (machine = first): Promise<StatusReport> =>
    JSON.parse(await machine.platform("status", "--json"));
  const apply = (
    project: string,
  ) => ["apply", "-f", PROJECT, "--project", project, "--env-file", `${PROJECT}/${project}.env`];
  async function ask(
    host: string,
    body?: string,
  ): Promise<{ version: number; client: string; orders: object }> {
    const response = await http.request(`http://${OUTSIDE}/`, {
      headers: { host },
      ...body && { method: "POST", body },
    });
    const text = await response.text();
    assertEquals(response.status, 200, text);
    return JSON.parse(text);
  }
  const hasOrders = (host: string, orders: object) =>
    eventually(async () => {
      const found = await ask(host).catch(() => undefined);
      return JSON.stringify(found?.orders) === JSON.stringify(orders);
    });
  /** Runs a change under requests, and returns its result with the failures among them. */
  async function underLoad<Result>(change: Promise<Result>): Promise<[Result, string[]]> {
    const failures: string[] = [];
    let isOver = false;
    const ended = change.finally(() => isOver = true);
    ended.catch(() => {});
    for (; !isOver; await sleep(100)) {
      await ask("shop.example").catch((error) => failures.push(error.message));
    }
    return [await ended, failures];
  }

  await step("production and staging come from one file", async () => {
    for (const [name, paths] of Object.entries(IMAGES)) await importImage(first, name, paths);
    writeTree(PROJECT, FILES);
    await first.platform(...apply("prod"));
    assertMatch(await first.platform(...apply("staging")), /db is deployed as staging-db/);
    await startBalancer(machines);
    assertEquals((await ask("shop.example", "real")).client, "203.0.113.7");
    await ask("staging.example", "test");
    await hasOrders("shop.example", { real: "sent" });
    await hasOrders("staging.example", { test: "sent" });
    assertEquals(
      await (await fetch(`http://${machines[2]!.host}:8001/static/site.css`)).text(),
      "body {}",
    );
  });

  await step("a service reaches only its own networks", async () => {
    const sh = (replica: string, script: string) =>
      first.attempt(["exec", replica, "--", "sh", "-c", script]);
    const address = async (replica: string, name: string) => {
      const { out } = await sh(replica, `nslookup -type=a ${name}`);
      return /^Name:.*\nAddress: (\S+)/m.exec(out)?.[1];
    };
    assert(await address("worker", "postgres"));
    assertEquals(await address("worker", "database"), await address("worker", "db"));
    assertEquals([await address("proxy", "db"), await address("worker", "staging-db")], [
      undefined,
      undefined,
    ]);
    assertEquals((await sh("db", "id -un; hostname")).out, "app\ndatabase\n");
    const query = "PGPASSWORD=one psql -h /tmp -At postgres";
    const { out } = await first.attempt(
      ["exec", "db", "--", "sh", "-c", query],
      "select count(*) from django_session",
    );
    assertEquals(out, "1\n");
  });

  await step("from outside, only the published ports and the nodes' own answer", async () => {
    for (const { host } of machines) {
      assertEquals((await fetch(`http://${host}:8080/_platform/health`)).status, 200);
      for (const name of ["web", "db", "staging-web"]) {
        using response = await http.request(`http://${host}:8080/`, {
          headers: { host: `${name}.local` },
        });
        assertEquals(response.status, 404);
      }
      const own = [2_379, 2_380, 8_001, 8_002, 8_053, 8_080, 8_443, 8_444];
      const open = await openPorts(host);
      assertEquals(open.filter((port) => own.includes(port)), own);
      // The ports that discovery announces accept a stranger only to close the connection.
      for (const port of open.filter((port) => !own.includes(port))) {
        const connection = await dial({ hostname: host, port });
        await connection.write(new TextEncoder().encode("GET / HTTP/1.0\r\n\r\n"));
        assertEquals(
          await connection.read(new Uint8Array(1)).catch(() => null),
          null,
          `port ${port}`,
        );
        connection.close();
      }
    }
  });

  await step("an update loses no request", async () => {
    writeTree(PROJECT, { "app/version.py": "VERSION = 2" });
    const [output, failures] = await underLoad(first.platform(...apply("prod")));
    assertMatch(output, /db stays at release 1/);
    assertEquals(failures, []);
    assertEquals([(await ask("shop.example")).version, (await ask("staging.example")).version], [
      2,
      1,
    ]);
  });

  await step("a release that crashes after it has got requests is rolled back", async () => {
    const crash =
      "import os, threading\nVERSION = 3\nthreading.Timer(4, lambda: os.kill(os.getppid(), 9)).start()";
    writeTree(PROJECT, { "app/version.py": crash });
    const { code, err } = await first.attempt(apply("prod"));
    assertEquals(code, 1);
    assertMatch(err, /web was rolled back to release 2/);
    assertEquals((await ask("shop.example")).version, 2);
  });

  await step("the database comes back from a backup after its machine is lost", async () => {
    const backup = `${SANDBOX}/shop.backup`;
    await first.platform("backup", backup);
    await ask("shop.example", "later");
    const { volumes } = await status();
    const home = volumes.find(({ name }) => name === "data")!.node;
    const survivor = machines.find(({ name }) => name !== home)!;
    await machines.find(({ name }) => name === home)!.lose();
    await eventually(async () =>
      (await status(survivor)).nodes.some(({ state }) => state === "lost")
    );
    await assertRejects(
      () => survivor.platform("volume", "restore", "data", backup),
      Error,
      "node remove",
    );
    await survivor.platform("node", "remove", home);
    for (const { name } of volumes.filter(({ node }) => node === home)) {
      await survivor.platform("volume", "restore", name, backup);
    }
    await hasOrders("shop.example", { real: "sent" });
    await hasOrders("staging.example", { test: "sent" });
  });
});
