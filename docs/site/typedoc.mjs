/** The API pages as a part of the site. */

const base = process.env["SITE_BASE"] ?? "/";

export default {
  extends: "../../typedoc.json",
  navigationLinks: {
    Manual: `${base}docs/README.html`,
    "What releases promise": `${base}docs/reference/stability.html`,
  },
};
