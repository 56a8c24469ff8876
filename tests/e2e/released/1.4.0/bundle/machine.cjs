"use strict"; module.exports = async (__outside, require = __outside.require, __exports) => {
var __create = Object.create;
var __defProp = Object.defineProperty;
var __getOwnPropDesc = Object.getOwnPropertyDescriptor;
var __getOwnPropNames = Object.getOwnPropertyNames;
var __getProtoOf = Object.getPrototypeOf;
var __hasOwnProp = Object.prototype.hasOwnProperty;
var __name = (target, value) => __defProp(target, "name", { value, configurable: true });
var __commonJS = (cb, mod) => function __require() {
  try {
    return mod || (0, cb[__getOwnPropNames(cb)[0]])((mod = { exports: {} }).exports, mod), mod.exports;
  } catch (e) {
    throw mod = 0, e;
  }
};
var __export = (target, all4) => {
  for (var name in all4)
    __defProp(target, name, { get: all4[name], enumerable: true });
};
var __copyProps = (to, from, except, desc) => {
  if (from && typeof from === "object" || typeof from === "function") {
    for (let key of __getOwnPropNames(from))
      if (!__hasOwnProp.call(to, key) && key !== except)
        __defProp(to, key, { get: () => from[key], enumerable: !(desc = __getOwnPropDesc(from, key)) || desc.enumerable });
  }
  return to;
};
var __reExport = (target, mod, secondTarget) => (__copyProps(target, mod, "default"), secondTarget && __copyProps(secondTarget, mod, "default"));
var __toESM = (mod, isNodeMode, target) => (target = mod != null ? __create(__getProtoOf(mod)) : {}, __copyProps(
  // If the importer is in node compatibility mode or this is not an ESM
  // file that has been converted to a CommonJS file using a Babel-
  // compatible transform (i.e. "__esModule" has not been set), then set
  // "default" to the CommonJS "module.exports" for node compatibility.
  isNodeMode || !mod || !mod.__esModule ? __defProp(target, "default", { value: mod, enumerable: true }) : target,
  mod
));

// exports:node:fs
var require_node_fs = __commonJS({
  "exports:node:fs"(exports, module) {
    module.exports = __outside.require("node:fs", "import");
  }
});

// exports:node:path
var require_node_path = __commonJS({
  "exports:node:path"(exports, module) {
    module.exports = __outside.require("node:path", "import");
  }
});

// required:metalraft/replica
var require_replica = __commonJS({
  "required:metalraft/replica"(exports, module) {
    module.exports = __outside.require("metalraft/replica");
  }
});

// exports:zones
var require_zones = __commonJS({
  "exports:zones"(exports, module) {
    module.exports = __outside.require("zones", "import");
  }
});

// src/machine.js
var machine_exports = {};
__export(machine_exports, {
  machine: () => machine
});

// imported:node:fs
var node_fs_exports = {};
__export(node_fs_exports, {
  default: () => node_fs_default
});
__reExport(node_fs_exports, __toESM(require_node_fs()));
var all = __outside.require("node:fs", "import");
var node_fs_default = all?.[Symbol.toStringTag] === "Module" ? all.default : all;

// imported:node:path
var node_path_exports = {};
__export(node_path_exports, {
  default: () => node_path_default
});
__reExport(node_path_exports, __toESM(require_node_path()));
var all2 = __outside.require("node:path", "import");
var node_path_default = all2?.[Symbol.toStringTag] === "Module" ? all2.default : all2;

// src/machine.js
var import_replica = __toESM(require_replica(), 1);

// imported:zones
var zones_exports = {};
__export(zones_exports, {
  default: () => zones_default
});
__reExport(zones_exports, __toESM(require_zones()));
var all3 = __outside.require("zones", "import");
var zones_default = all3?.[Symbol.toStringTag] === "Module" ? all3.default : all3;

// src/machine.js
var __meta = __outside.meta("src/machine.js");
var machine = (0, import_replica.defineMachine)({
  name: "outside",
  initial: /* @__PURE__ */ __name(() => ({}), "initial"),
  commands: { time: /* @__PURE__ */ __name((_, __, { now }) => [now, Date.now()], "time") },
  queries: {
    all: /* @__PURE__ */ __name(() => [
      zones_exports.zone,
      (0, node_fs_exports.readFileSync)(new URL("../words/1.txt", __meta.url), "utf8"),
      (0, node_path_exports.basename)(__meta.dirname),
      (0, node_path_exports.basename)(__meta.filename),
      (0, node_path_exports.basename)(__meta.resolve("zones"))
    ], "all")
  }
});

// <stdin>
__exports = machine_exports;
return __exports; };
module.exports.imports = {"specifiers":["zones"],"isModule":true};
//# sourceMappingURL=machine.cjs.map
