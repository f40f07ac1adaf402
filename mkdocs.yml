# The manual as a site: `make docs` writes build/site. scripts/site_hooks.py makes the navigation from docs/README.md.
site_name: moorings
site_description: A pluggable networking and storage suite on a Kubernetes-compatible core
site_dir: build/site
strict: true
hooks: [scripts/site_hooks.py]
watch: [README.md, ARCHITECTURE.md, CHANGELOG.md, CONTRIBUTING.md, SECURITY.md]

validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

theme:
  name: material
  font: false  # a font would be loaded from another host
  icon:
    logo: material/anchor
  features: [content.code.copy, navigation.footer, navigation.tabs, navigation.sections, search.highlight]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default, primary: blue grey, accent: blue}
    - {media: "(prefers-color-scheme: dark)", scheme: slate, primary: blue grey, accent: blue}
extra:
  generator: false
extra_css: [site.css]
extra_javascript: [site.js]

markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      toc_depth: 3
      # GitHub's anchors, so that the same links work in the repository
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}

plugins:
  - search:
      separator: '[\s\-,:=\[\]()"/]+|\.(?!\d)'  # so that a field is found without its section
  - mkdocstrings:
      handlers:
        python:
          paths: [core, labs, testing]
          options:
            allow_inspection: false
            docstring_style: google
            filters: ["!^_"]
            heading_level: 3
            members_order: source
            merge_init_into_class: true
            separate_signature: true
            show_if_no_docstring: true
            show_root_heading: true
            show_signature_annotations: true
            show_source: false
            summary: {functions: true}
