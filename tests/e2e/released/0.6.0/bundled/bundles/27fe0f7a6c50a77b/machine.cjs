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
var __export = (target, all) => {
  for (var name in all)
    __defProp(target, name, { get: all[name], enumerable: true });
};
var __copyProps = (to, from, except, desc) => {
  if (from && typeof from === "object" || typeof from === "function") {
    for (let key of __getOwnPropNames(from))
      if (!__hasOwnProp.call(to, key) && key !== except)
        __defProp(to, key, { get: () => from[key], enumerable: !(desc = __getOwnPropDesc(from, key)) || desc.enumerable });
  }
  return to;
};
var __toESM = (mod, isNodeMode, target) => (target = mod != null ? __create(__getProtoOf(mod)) : {}, __copyProps(
  // If the importer is in node compatibility mode or this is not an ESM
  // file that has been converted to a CommonJS file using a Babel-
  // compatible transform (i.e. "__esModule" has not been set), then set
  // "default" to the CommonJS "module.exports" for node compatibility.
  isNodeMode || !mod || !mod.__esModule ? __defProp(target, "default", { value: mod, enumerable: true }) : target,
  mod
));

// required:metalraft/replica
var require_replica = __commonJS({
  "required:metalraft/replica"(exports, module) {
    module.exports = __outside.require("metalraft/replica");
  }
});

// machine.mjs
var machine_exports = {};
__export(machine_exports, {
  list: () => list
});
var import_replica = __toESM(require_replica(), 1);
var list = (0, import_replica.defineMachine)({
  name: "list",
  initial: /* @__PURE__ */ __name(() => ({ items: [] }), "initial"),
  commands: { add: /* @__PURE__ */ __name(({ items }) => void items.push("old"), "add"), crash: /* @__PURE__ */ __name(() => process.exit(1), "crash") },
  queries: { all: /* @__PURE__ */ __name(({ items }) => items.join(), "all") }
});

// <stdin>
__exports = machine_exports;
return __exports; };
//# sourceMappingURL=machine.cjs.map
