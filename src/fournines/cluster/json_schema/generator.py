"""Generate the JSON Schema of a model, with a description for every setting."""

from __future__ import annotations

from pydantic import BaseModel
from pydantic.json_schema import GenerateJsonSchema, JsonSchemaValue
from pydantic_core.core_schema import DataclassSchema, DictSchema

from fournines.cluster.json_schema import descriptions


class _Generator(GenerateJsonSchema):
    """Omits field titles, which editors would show instead of the description, and refuses keys that do not
    match their pattern."""

    def field_title_should_be_set(self, schema: object) -> bool:
        return False

    def sort(self, value: JsonSchemaValue, parent_key: str | None = None) -> JsonSchemaValue:
        return value   # keep the order of the examples

    def dataclass_schema(self, schema: DataclassSchema) -> JsonSchemaValue:
        section = super().dataclass_schema(schema)
        section["description"], by_name = descriptions.described(schema["cls"])
        for name, setting in section.get("properties", {}).items():
            if name in by_name:
                setting["description"] = by_name[name]
        return section

    def dict_schema(self, schema: DictSchema) -> JsonSchemaValue:
        described = super().dict_schema(schema)
        return {**described, "additionalProperties": False} if "patternProperties" in described else described


def json_schema(model: type[BaseModel]) -> JsonSchemaValue:
    """The schema of ``model`` and of the sections in it."""
    root = model.model_json_schema(schema_generator=_Generator)
    for section in (root, *root["$defs"].values()):
        for setting in section.get("properties", {}).values():   # a group of settings describes itself
            if name := setting.get("anyOf", [setting])[0].get("$ref", "").rpartition("/")[2]:
                setting.setdefault("description", root["$defs"][name].get("description", ""))
    return root
