#include <string>

#include "lvmd/model/request_rules.hpp"
#include "tests/local/unit/config/parsing.hpp"

using namespace lvmd::config;
using lvmd::model::OptionClass;
using OptionClasses = std::vector<OptionClass>;

namespace {

// `text` from line 4 on.
std::string with_one_class(const std::string& text) { return std::string{kOneClass} + text; }

}  // namespace

TEST_CASE("option classes are names with arguments [P-CFG-26]", "[config]") {
  CHECK(config_of(kOneClass).catalog.option_classes.empty());
  CHECK(config_of(with_one_class("lvcreate-option-classes:\n"
                                 "- name: raid1\n"
                                 "  options: [--type=raid1, --mirrors=1]\n"
                                 "- name: plain\n"))
            .catalog.option_classes ==
        OptionClasses{{.name = "raid1", .options = {"--type=raid1", "--mirrors=1"}},
                      {.name = "plain", .options = {}}});
}

TEST_CASE("an option class's name fits a tag [P-CFG-27]", "[config]") {
  const std::string rule = " has a character other than letters, digits and _+.-/=!:&#";
  const auto [name, reason] = GENERATE_COPY(table<std::string, std::string>({
      {"~", "is required"},
      {"''", "must not be empty"},
      {"a b", "\"a b\"" + rule},
      {"a,b", "\"a,b\"" + rule},
      {"yes", "yes is a boolean in YAML: put it in quotes"},
      {std::string(129, 'x'), "has 129 characters, at most 128 are allowed"},
  }));
  CHECK(error_of(with_one_class("lvcreate-option-classes:\n- name: " + name + "\n")) ==
        "lvmd.yaml:5: lvcreate-option-classes[0].name: " + reason);
}

TEST_CASE("of two option classes with one name, the later is used [P-CFG-27]", "[config]") {
  const std::string text = with_one_class(
      "lvcreate-option-classes:\n"
      "- {name: a, options: [-m, 1]}\n"
      "- {name: b}\n"
      "- {name: a, options: [-m, 2]}\n");
  const ParsedConfig result = parsed(text);
  CHECK(result.config.catalog.option_classes ==
        OptionClasses{{.name = "a", .options = {"-m", "2"}}, {.name = "b", .options = {}}});
  const std::string finding =
      "lvmd.yaml:7: lvcreate-option-classes[2].name: \"a\" is given twice; lvmd uses this one";
  CHECK(result.warnings == std::vector<std::string>{finding});
  CHECK(error_of(text + "strict: true\n") == finding);
}

TEST_CASE("options of option classes are checked as those of device classes [P-CFG-28]",
          "[config]") {
  CHECK(error_of(with_one_class("lvcreate-option-classes:\n- name: a\n  options: ['-m 1']\n")) ==
        "lvmd.yaml:6: lvcreate-option-classes[0].options[0]: \"-m 1\" contains a space: write "
        "each argument as a separate list item");
  CHECK(config_of(
            with_one_class("lvcreate-option-classes:\n- {name: a, options: [-i, 2, -I, 64k]}\n"))
            .catalog.option_classes[0]
            .options.size() == 4);
}

TEST_CASE("a mkfs option class has arguments for each file system [P-MKFS-1, P-MKFS-2]",
          "[config]") {
  CHECK(config_of(kOneClass).catalog.mkfs_option_classes.empty());
  const auto catalog =
      config_of(with_one_class("mkfs-option-classes:\n- {name: big, ext4: [-m, 0], xfs: []}\n"))
          .catalog;
  REQUIRE(catalog.mkfs_option_classes.size() == 1);
  const lvmd::VolumeAttributes big{.mkfs_option_class = "big"};
  CHECK(catalog.mkfs_arguments(big, "ext4").value() == std::vector<std::string>{"-m", "0"});
  CHECK(catalog.mkfs_arguments(big, "xfs").value().empty());
  CHECK_FALSE(catalog.mkfs_arguments(big, "btrfs"));
  CHECK(lvmd::model::check_attributes(catalog, {.mkfs_option_class = ""}));
  CHECK(lvmd::model::check_attributes(catalog, {.mkfs_option_class = "big"}));
  const auto unknown = lvmd::model::check_attributes(catalog, {.mkfs_option_class = "-F"});
  REQUIRE_FALSE(unknown);
  CHECK(unknown.error().code == lvmd::Code::kInvalidArgument);
  CHECK(unknown.error().message.starts_with("mkfs_option_class \"-F\""));
}

TEST_CASE("an invalid mkfs option class is refused, naming the key [P-MKFS-1]", "[config]") {
  const auto [list, finding] = GENERATE(table<std::string, std::string>({
      {"[{ext4: [-q]}]", "[0].name: is required"},
      {"[{name: a b, ext4: [-q]}]", "[0].name: \"a b\" has a character other than"},
      {"[{name: a}]", "[0].name: \"a\" has options for none of"},
      {"[{name: a, ntfs: [-q]}]", "[0].name: \"a\" has options for none of"},
      {"[{name: a, ext4: -q}]", "[0].ext4: expected a list"},
      {"[{name: a, ext4: [-q]}, {name: a, xfs: [-q]}]", "[1].name: \"a\" is the name of two"},
  }));
  CHECK_THAT(error_of(with_one_class("mkfs-option-classes: " + list + "\n")),
             Catch::Contains("lvmd.yaml:4: mkfs-option-classes" + finding));
}

namespace {

// `settings` is in line 8.
std::string with_autoextend(const std::string& settings) {
  return with_one_class(
      "  type: thin\n  thin-pool:\n    name: pool\n    overprovision-ratio: 2\n    autoextend: " +
      settings + "\n");
}

}  // namespace

TEST_CASE("autoextend has a threshold, a step, a maximum and a reserve [P-GROW-1]", "[config]") {
  using lvmd::model::Autoextend;
  const auto read = [](const std::string& settings) {
    return class_of(with_autoextend(settings)).thin_pool.value().autoextend;
  };
  CHECK_FALSE(read("~").has_value());
  CHECK(read("{}").value() == Autoextend{.threshold_percent = 70, .step_percent = 20});
  CHECK(read("{step: 50%, reserve: 0Gi}").value() == Autoextend{.step_percent = 50});
  CHECK(read("{threshold-percent: 82.5, step: 1Gi, max-size: 1Ti, reserve: 512Mi}").value() ==
        Autoextend{.threshold_percent = 82.5,
                   .step = {1U << 30U},
                   .max_size = {1ULL << 40U},
                   .reserve = {512U << 20U}});
}

TEST_CASE("an invalid autoextend setting is refused, naming the key [P-GROW-1]", "[config]") {
  for (const std::string setting :
       {"threshold-percent: 9", "threshold-percent: 100", "threshold-percent: high", "step: 0%",
        "step: 101%", "step: 2.5%", "step: 20", "step: -1Gi", "max-size: 100", "max-size: 50%",
        "reserve: -1Gi", "reserve: much"}) {
    CAPTURE(setting);
    CHECK_THAT(error_of(with_autoextend("{" + setting + "}")),
               Catch::StartsWith("lvmd.yaml:8: device-classes[0].thin-pool.autoextend." +
                                 setting.substr(0, setting.find(' '))));
  }
}
