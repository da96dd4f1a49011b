/** The Engine API of the engine that runs our servers, with the routes that are its own. */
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
  queryOf,
  randomId,
  unsupported,
} from "../container/api/internal.ts";
import type { Image, Images } from "./_images.ts";
import type { ServerEngine } from "./_server_engine.ts";
import { DOCKER_VERSION } from "./_version.ts";

const OLDEST_API = 24;
const IMAGE_PATH = /\/images\/(?<name>.+?)(?<action>\/json)?$/;
const LEFT_OUT: EngineFacts["leftOut"] = [
  [/^\/(?:images|auth|commit)/, "images other than those of groundwork's own servers"],
  [
    /\/(?:stats|top|changes|export|update)$/,
    "this operation, since a server here is not a process",
  ],
];

function describe({ id, name }: Image): object {
  const isByDigest = name.includes("@");
  return {
    Id: id,
    RepoTags: isByDigest ? [] : [name],
    RepoDigests: isByDigest ? [name] : [],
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
      reference: ({ name }, pattern) =>
        [name, name.replace(/:[^:/]*$/, "")].some((text) => matchesWildcards(pattern, text)),
      dangling: (_, value) => !isTrue(value),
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
      send({ status: `Status: Image is up to date for ${(await images.get(text, true)).name}` });
    }));
  app.post("/images/prune", () => json({ ImagesDeleted: [], SpaceReclaimed: 0 }));
  app.post("/build/prune", () => json({ CachesDeleted: [], SpaceReclaimed: 0 }));
  app.get("/images/*", async (c) => {
    const { name, action } = imageNameOf(c.req.url);
    if (action === undefined) throw unsupported("the contents of an image");
    const image = await images.get(name, false);
    return json({
      ...describe(image),
      Created: new Date(image.createdMs).toISOString(),
      Os: "linux",
      Architecture: ARCHITECTURE,
      Config: { Env: [], Labels: {} },
      RootFS: { Type: "layers", Layers: [] },
    });
  });
  app.delete("/images/*", async (c) => {
    const image = await images.get(imageNameOf(c.req.url).name, false);
    images.remove(image);
    return json([{ Untagged: image.name }]);
  });
}

/** Returns the whole API of an engine. */
export function serverApi(engine: ServerEngine, warn: (line: string) => void): Api {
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
  // Clients expect the failure of a build in its output, and hide it.
  app.post("/build", (c) =>
    messages(c, async (send) => {
      await c.req.body?.pipeTo(new WritableStream());
      const error = unsupported("building an image, since groundwork runs only its own servers");
      warn(error.message);
      send();
      throw error;
    }));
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
