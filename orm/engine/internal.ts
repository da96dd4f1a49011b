/** The parts of `orm/engine` that other units of the package use. Users cannot import this file. */
export { changesSince, type TableChange } from "./changes_since.ts";
export { copyToFolder, storedSettingsOf } from "./engine.ts";
export {
  type ClusterImage,
  engineFrom,
  imageOf,
  imageReader,
  imageWriter,
  type SharedImage,
} from "./sealed_images.ts";
export { passwordAdmission, serveSocket, serveStream } from "./serve_stream.ts";
export { warmUpBeside } from "./warm_up.ts";
