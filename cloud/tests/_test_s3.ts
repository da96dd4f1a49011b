import { type Answer, exchange, textsIn } from "../../servers/s3/_test_client.ts";
import { HOSTNAME } from "./_test_clients.ts";
import { clockCases, forkCase, PASSWORD, readyLineCase } from "./_test_shared_cases.ts";
import type { Server, ServerTable } from "./_test_table.ts";

const PAGE = "https://app.example";

function send(server: Server, line: string, options?: Parameters<typeof exchange>[2]) {
  return exchange(`http://${HOSTNAME}:${server.port()}`, line, { secretKey: PASSWORD, ...options });
}

async function tryKey(server: Server, secretKey: string | undefined): Promise<Answer["outcome"]> {
  return (await send(server, "GET /words", { secretKey })).outcome;
}

export const S3: ServerTable = {
  server: "s3",
  setups: {
    s3: {
      commands: {
        image: "bitnami/minio",
        ports: [9000],
        environment: {
          MINIO_ROOT_USER: "minioadmin",
          MINIO_ROOT_PASSWORD: PASSWORD,
          MINIO_DEFAULT_BUCKETS: "words,public:download",
          MINIO_API_CORS_ALLOW_ORIGIN: PAGE,
        },
      },
      helper: {
        start: "startS3",
        options: {
          secretKey: PASSWORD,
          buckets: ["words", "public:download"],
          allowedOrigins: [PAGE],
        },
      },
    },
  },
  cases: {
    settings: [{
      name: "has the buckets that it was given",
      ask: async (server) => textsIn(await send(server, "GET /"), "Name"),
      is: ["public", "words"],
    }, {
      name: "lets in only the pages of the given origin",
      async ask(server) {
        const allowed = async (origin: string) => {
          const headers = { origin, "access-control-request-method": "PUT" };
          const answer = await send(server, "OPTIONS /words/key", {
            headers,
            secretKey: undefined,
          });
          return answer.headers.get("access-control-allow-origin");
        };
        return [await allowed(PAGE), await allowed("https://other.example")];
      },
      is: [PAGE, null],
    }, {
      name: "refuses to create a bucket again",
      ask: async (server) => (await send(server, "PUT /words")).outcome,
      is: "BucketAlreadyOwnedByYou",
      except: [{
        under: ["helper"],
        is: 200,
        because: "Without MinIO's image it answers as Amazon does, unless existingBucket is set.",
      }],
    }],

    logins: [{
      name: "checks the signature, except in a public bucket",
      async ask(server) {
        await send(server, "PUT /public/key", { body: "text" });
        return {
          right: await tryKey(server, PASSWORD),
          wrong: await tryKey(server, "wrong"),
          none: await tryKey(server, undefined),
          public: (await send(server, "GET /public/key", { secretKey: undefined })).outcome,
        };
      },
      is: { right: 200, wrong: "SignatureDoesNotMatch", none: "AccessDenied", public: 200 },
    }],

    addresses: { lacks: "No response has the client's address, and policies cannot name one." },

    tls: { lacks: "TLS stops the start of a container, and the helper has no option for it." },

    log: [readyLineCase(/API: http:\/\/127\.0\.0\.1:9000/)],

    clock: clockCases(async (server) => {
      await send(server, "PUT /public/time", { body: "now" });
      return Date.parse((await send(server, "HEAD /public/time")).headers.get("last-modified")!);
    }),

    forks: [forkCase({
      add: (server, word) => send(server, `PUT /words/${word}`, { body: word }),
      list: async (server) => textsIn(await send(server, "GET /words"), "Key"),
      setting: { ask: (server) => tryKey(server, "minioadmin"), is: "SignatureDoesNotMatch" },
    })],
  },
};
