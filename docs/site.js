// The search takes a leading dash for "without", so a pasted flag would find nothing.
document.querySelector(".md-search__input").addEventListener("input", ({ target }) => {
  target.value = target.value.replace(/(^|\s)--/g, "$1");
});
