import { systemClock } from "../../../_internal/time.ts";
import {
  HTTP_LIMITS,
  ObjectStore,
  S3Handler,
  type StoreImage,
} from "../../../servers/s3/internal.ts";
import { DEFAULT_S3_LIMITS } from "../../../servers/s3/mod.ts";
import type { Handler } from "../../../web/server/mod.ts";
import { type DriverContext, warnOnConsole } from "../../drivers/driver.ts";
import { type HttpDriver, httpDriver, type HttpStore } from "../../drivers/http_driver.ts";
import type { ServiceContext } from "../../stack/service.ts";
import { S3, type S3Settings } from "./definition.ts";
import { FolderBuckets } from "./_folder_buckets.ts";
import type { ImageSettings } from "./image_settings.ts";
import { createBuckets, type OpenS3, optionsOf } from "./_settings.ts";
import { withStatusRoutes } from "./_status_routes.ts";

interface Store extends HttpStore<StoreImage> {
  readonly open: OpenS3;
}

const REFUSAL =
  "<Error><Code>InsufficientStorage</Code><Message>The disk is full.</Message></Error>";

/** `serviceApp()` would ask for Basic authentication, and refuse the pages that CORS rules allow. */
function recorded({ metrics, record }: ServiceContext, handler: S3Handler): Handler {
  const service = S3.name;
  return async (request, info) => {
    const startMs = systemClock.monotonic();
    const response = await handler.fetch(request, info);

    // The query may hold a signature, with which anyone could repeat the request.
    const path = request.url.replace(/^\w+:\/\/[^/]*|\?.*/g, "");
    if (path.startsWith("/minio/health/")) return response;
    const { method } = request;
    const { status } = response;
    const facts = {
      service,
      method,
      path,
      status,
      durationMs: systemClock.monotonic() - startMs,
    };
    metrics.record(facts);
    record?.({ ...facts, level: "info", message: `${method} ${path} ${status}` });
    return response;
  };
}

async function open(
  context: DriverContext<S3Settings & ImageSettings, StoreImage>,
): Promise<Store> {
  const { settings, folder, data: image, clock, stack } = context;
  const log = stack ? context.log : warnOnConsole(S3.name);
  const options = optionsOf(settings, stack?.access?.password);
  const { maxMemoryBytes } = DEFAULT_S3_LIMITS;
  const store = await ObjectStore.open(folder, folder ? { log } : { image, clock, maxMemoryBytes });
  const handler = new S3Handler(store, { ...options, log });
  if (image === undefined) {
    await createBuckets({ store, handler }, settings).catch(async (error) => {
      await store.close();
      throw error;
    });
  }

  // A copy has the buckets that its original had, whatever has become of the folders.
  const folders = settings.bucketFolder === undefined || image !== undefined
    ? undefined
    : new FolderBuckets({ store, handler }, settings.bucketFolder, folder !== undefined);
  await folders?.update();
  const api = stack ? recorded(stack, handler) : handler.fetch;

  return {
    open: { store, handler },
    handler: withStatusRoutes(folders?.around(api) ?? api, settings, store),
    async capture() {
      await folders?.update();
      return store.capture();
    },
    async check() {
      if (store.failure) throw store.failure;
      // The console's page sends no requests.
      await folders?.update();
    },
    async backup(target) {
      await folders?.update();
      await store.backup(target);
    },
    async verify() {
      const [fault] = await store.verify();
      if (fault !== undefined) throw new Error(fault);
    },
    close: () => store.close(),
  };
}

/** The driver of the S3-compatible server. */
export const driver: HttpDriver<S3Settings, StoreImage, Store> = httpDriver({
  definition: S3,
  door: () => ({ limits: HTTP_LIMITS }),
  open,
  refusal({ method }) {
    if (/^(?:GET|HEAD|OPTIONS)$/.test(method)) return undefined;
    return new Response(REFUSAL, { status: 507, headers: { "content-type": "application/xml" } });
  },
});
