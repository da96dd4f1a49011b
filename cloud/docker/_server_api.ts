/** The Engine API of the engine that runs our servers, with the routes that are its own. */
import { join } from "node:path";
import { messageOf } from "../../_internal/message_of.ts";
import type { App } from "../../web/app.ts";
import {
  type Api,
  ARCHITECTURE,
  bodyOf,
  type CreateRequest,
  engineApi,
  type EngineFacts,
  filterBy,
  isTrue,
  json,
  matchesWildcards,
  messages,
  queryJson,
  queryList,
  queryOf,
  randomId,
  summarize,
  unsupported,
} from "../container/api/internal.ts";
import { Builder, type LocalBuild } from "./_build.ts";
import { configOf } from "./_image_config.ts";
import type { Image, Images } from "./_images.ts";
import type { ServerEngine } from "./_server_engine.ts";
import { DOCKER_VERSION } from "./_version.ts";

const OLDEST_API = 24;
const IMAGE_PATH = /\/images\/(?<name>.+?)(?<action>\/json|\/tag)?$/;
const LEFT_OUT: EngineFacts["leftOut"] = [
  [/^\/(?:images|auth|commit)/, "images other than those of groundwork's own servers"],
  [
    /\/(?:stats|top|changes|export|update)$/,
    "this operation, since a server here is not a process",
  ],
];

function describe({ id, name }: Image): object {
  const names = name === undefined ? [] : [name];
  const isByDigest = name?.includes("@");
  return {
    Id: id,
    RepoTags: isByDigest ? [] : names,
    RepoDigests: isByDigest ? names : [],
    Size: 0,
  };
}

function imageNameOf(url: string): { name: string; action: string | undefined } {
  const { name = "", action } = IMAGE_PATH.exec(new URL(url).pathname)?.groups ?? {};
  return { name: decodeURIComponent(name), action };
}

function addImageRoutes(app: App, images: Images): void {
  app.get("/images/json", (c) => {
    const matches = filterBy<Image>(queryOf(c).filters, () => ({}), {
      reference: ({ name = "" }, pattern) =>
        [name, name.replace(/:[^:/]*$/, "")].some((text) => matchesWildcards(pattern, text)),
      dangling: ({ name }, value) => isTrue(value) === (name === undefined),
    });
    return json(
      images.list().filter(matches).map((image) => ({
        ...describe(image),
        ParentId: "",
        Created: Math.floor(image.createdMs / 1_000),
        Labels: null,
        SharedSize: -1,
        Containers: -1,
      })),
    );
  });
  app.post("/images/create", (c) =>
    messages(c, async (send) => {
      const { fromImage, tag } = queryOf(c);
      if (!fromImage) throw unsupported("importing an image");
      const separator = tag?.includes(":") ? "@" : ":";
      const text = tag ? fromImage.replace(/(?::[^:/@]*)?(?:@.*)?$/, separator + tag) : fromImage;
      const { image } = await images.get(text, true);
      send({ status: `Status: Image is up to date for ${image.name}` });
    }));
  app.post("/images/prune", () => json({ ImagesDeleted: [], SpaceReclaimed: 0 }));
  app.post("/build/prune", () => json({ CachesDeleted: [], SpaceReclaimed: 0 }));
  app.get("/images/*", async (c) => {
    const { name, action } = imageNameOf(c.req.url);
    if (action !== "/json") throw unsupported("the contents of an image");
    const { image, contents } = await images.get(name, false);
    return json({
      ...describe(image),
      Created: new Date(image.createdMs).toISOString(),
      Os: "linux",
      Architecture: ARCHITECTURE,
      Config: { Env: [], Labels: {}, ...configOf(contents) },
      RootFS: { Type: "layers", Layers: [] },
    });
  });
  app.post("/images/*", async (c) => {
    const { name, action } = imageNameOf(c.req.url);
    if (action !== "/tag") throw unsupported("this operation, since an image here has no contents");
    const { repo = "", tag } = queryOf(c);
    images.tag((await images.get(name, true)).image, tag ? `${repo}:${tag}` : repo);
    return new Response(null, { status: 201 });
  });
  app.delete("/images/*", async (c) => {
    const { image } = await images.get(imageNameOf(c.req.url).name, false);
    images.remove(image);
    return json([image.name === undefined ? { Deleted: image.id } : { Untagged: image.name }]);
  });
}

function addBuildRoutes(app: App, builder: Builder, warn: (line: string) => void): void {
  app.post("/build", (c) =>
    messages(c, async (send) => {
      const { dockerfile, target, version } = queryOf(c);
      const tags = queryList(c, "t");
      const { id } = await builder.buildArchive(c.req.body ?? [], dockerfile || "Dockerfile", {
        tags,
        target,
        args: queryJson(c, "buildargs", {}),
        labels: queryJson(c, "labels", {}),
      }).catch((error) => {
        // Clients expect the failure of a build in its output, and hide it.
        warn(messageOf(error));
        send();
        throw error;
      });

      send({ ...version === "2" && { id: "moby.image.id" }, aux: { ID: id } });
      send({ stream: `Successfully built ${id.slice("sha256:".length).slice(0, 12)}\n` });
      for (const tag of tags) send({ stream: `Successfully tagged ${tag}\n` });
    }));
  // Our own, for our `docker build`.
  app.post("/build/local", async (c) => {
    const { id } = await builder.build(await bodyOf<LocalBuild>(c));
    return json({ Id: id }, 201);
  });
}

/** The volumes are those of all projects, and one that another project has is in use. */
function diskUsageOf(engine: ServerEngine): object {
  const { images, volumes } = engine;
  return {
    LayersSize: 0,
    Images: images.list().map((image) => ({
      ...describe(image),
      SharedSize: 0,
      Containers: engine.records().filter(({ Image }) => Image === image.id).length,
    })),
    Containers: [...engine.containers.values()]
      .map((container) => ({ ...summarize(container.record), SizeRw: engine.sizeOf(container) })),
    Volumes: volumes.list().map((volume) => {
      const RefCount = engine.usersOf(volume).length || (volumes.findOtherUser(volume) ? 1 : 0);
      return { ...volume, UsageData: { Size: volumes.sizeOf(volume), RefCount } };
    }),
    BuildCache: [],
  };
}

/**
 * Returns the whole API of an engine.
 *
 * @param folder A private folder, which gets the files of built images.
 */
export function serverApi(engine: ServerEngine, folder: string, warn: (line: string) => void): Api {
  const ID = randomId();
  const [app, handler] = engineApi(engine, {
    version: DOCKER_VERSION,
    oldestApi: OLDEST_API,
    leftOut: LEFT_OUT,
    info: () => ({ ID, OperatingSystem: "groundwork", Images: engine.images.list().length }),
    placesOf: () => undefined,
    imageBytesOf: () => 0,
  });

  addImageRoutes(app, engine.images);
  addBuildRoutes(app, new Builder(engine.images, join(folder, "images")), warn);
  app.get("/system/df", () => json(diskUsageOf(engine)));
  app.post("/containers/create", async (c) => {
    const { hosted } = await engine.create(await bodyOf<CreateRequest>(c), queryOf(c).name);
    return json({ Id: hosted.id, Warnings: [] }, 201);
  });
  app.post("/containers/:id/fork", async (c) => {
    const fork = await engine.fork(c.param("id"), queryOf(c).name ?? "");
    return json({ Id: fork.id }, 201);
  });
  return [app, handler];
}
